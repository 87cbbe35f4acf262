// Package sr has only the framing of records. These are the usual libraries for the payloads.
package main

import (
	"encoding/base64"
	"encoding/json"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

func parseAvro(files []file) (schema avro.Schema) {
	names := &avro.SchemaCache{}
	for _, f := range files {
		schema = must(avro.ParseWithCache(f.Text, "", names))
	}
	return schema
}

func compile(files []file) linker.Files {
	texts, names := map[string]string{}, []string{}
	for _, f := range files {
		texts[f.Name], names = f.Text, append(names, f.Name)
	}
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}
	return must(compiler.Compile(background, names...))
}

// The last file may be a descriptor in base64.
func parseProtobuf(files []file) protoreflect.FileDescriptor {
	last := len(files) - 1
	serialized, err := base64.StdEncoding.DecodeString(files[last].Text)
	if err != nil {
		return compile(files)[last]
	}
	var descriptor descriptorpb.FileDescriptorProto
	check(proto.Unmarshal(serialized, &descriptor))
	return must(protodesc.NewFile(&descriptor, compile(files[:last]).AsResolver()))
}

// What protoc would give to the code generators of the other clients: a FileDescriptorSet, with imports first.
func descriptors(files []file) []byte {
	var set descriptorpb.FileDescriptorSet
	seen := map[string]bool{}
	var add func(protoreflect.FileDescriptor)
	add = func(f protoreflect.FileDescriptor) {
		if seen[f.Path()] {
			return
		}
		seen[f.Path()] = true
		for i := range f.Imports().Len() {
			add(f.Imports().Get(i).FileDescriptor)
		}
		set.File = append(set.File, protodesc.ToFileDescriptorProto(f))
	}
	add(parseProtobuf(files))
	return must(proto.Marshal(&set))
}

// All numbers of the cases are integers.
func withIntegers(value any) any {
	switch v := value.(type) {
	case float64:
		return int(v)
	case map[string]any:
		for key := range v {
			v[key] = withIntegers(v[key])
		}
	}
	return value
}

func encode(format sr.SchemaType, files []file, name string, value []byte) (payload []byte, index []int) {
	switch format {
	case sr.TypeAvro:
		var parsed any
		check(json.Unmarshal(value, &parsed))
		return must(avro.Marshal(parseAvro(files), withIntegers(parsed))), nil
	case sr.TypeProtobuf:
		found := compile(files)[len(files)-1].FindDescriptorByName(protoreflect.FullName(name))
		for d := found; d.Parent() != nil; d = d.Parent() {
			index = append([]int{d.Index()}, index...)
		}
		message := dynamicpb.NewMessage(found.(protoreflect.MessageDescriptor))
		check(protojson.Unmarshal(value, message))
		return must(proto.Marshal(message)), index
	}
	return value, nil
}

func decode(format sr.SchemaType, files []file, data []byte) (value any) {
	switch format {
	case sr.TypeAvro:
		check(avro.Unmarshal(parseAvro(files), data, &value))
		return value
	case sr.TypeProtobuf:
		index, payload, err := header.DecodeIndex(data, 0)
		check(err)
		found := parseProtobuf(files).Messages().Get(index[0])
		for _, i := range index[1:] {
			found = found.Messages().Get(i)
		}
		message := dynamicpb.NewMessage(found)
		check(proto.Unmarshal(payload, message))
		data = must(protojson.Marshal(message))
	}
	check(json.Unmarshal(data, &value))
	return value
}
