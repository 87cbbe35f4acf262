// The agent for franz-go. See ../README.md for the requests.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sr"
)

const idHeader = "__value_schema_id"

type file struct {
	Name, Text string
	Imports    []string
}

type request struct {
	Op    string
	Login struct {
		Bootstrap, User, Password, Token, Ca, Identity string
		Urls                                           []string
	}
	Topic, Subject, Format, Message, Mode string
	Normalize, Header                     bool
	Files                                 []file
	Value                                 json.RawMessage
	Topics                                map[string]int
}

var background = context.Background()
var producers = map[string]*kgo.Client{}
var header sr.ConfluentHeader

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Turns a panic into a response.
func attempt(action func() any) (response any) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *sr.ResponseError:
			response = map[string]any{"error": fmt.Sprint(cause.ErrorCode, " ", cause)}
		default:
			response = map[string]any{"error": fmt.Sprint(cause)}
		}
	}()
	return action()
}

func (r *request) tls() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(r.Login.Ca)))
	if r.Login.Identity != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(r.Login.Identity, r.Login.Identity))}
	}
	return config
}

func (r *request) registry() *sr.Client {
	options := []sr.ClientOpt{sr.URLs(r.Login.Urls...)}
	if r.Login.Ca != "" {
		options = append(options, sr.DialTLSConfig(r.tls()))
	}
	if r.Login.Token != "" {
		options = append(options, sr.BearerToken(r.Login.Token))
	} else if r.Login.User != "" {
		options = append(options, sr.BasicAuth(r.Login.User, r.Login.Password))
	}
	client := must(sr.NewClient(options...))
	client.OptValue(sr.HTTPClient).(*http.Client).Timeout = 30 * time.Second // The default of 5 s may not outlast a failover.
	return client
}

func (r *request) kafka(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(strings.Split(r.Login.Bootstrap, ",")...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerLinger(0), kgo.FetchMaxWait(100*time.Millisecond))
	if r.Login.Ca != "" {
		options = append(options, kgo.DialTLSConfig(r.tls()))
	}
	if r.Login.User != "" {
		options = append(options, kgo.SASL(plain.Auth{User: r.Login.User, Pass: r.Login.Password}.AsMechanism()))
	}
	return must(kgo.NewClient(options...))
}

// Registers the files or looks them up, and returns the last one.
func (r *request) resolve(find func(context.Context, string, sr.Schema) (sr.SubjectSchema, error)) (found sr.SubjectSchema) {
	ctx, versions := background, map[string]int{}
	if r.Normalize {
		ctx = sr.WithParams(ctx, sr.Normalize)
	}
	for i, f := range r.Files {
		schema, subject := sr.Schema{Schema: f.Text}, f.Name
		check(schema.Type.UnmarshalText([]byte(r.Format)))
		for _, name := range f.Imports {
			schema.References = append(schema.References, sr.SchemaReference{Name: name, Subject: name, Version: versions[name]})
		}
		if i == len(r.Files)-1 {
			subject = r.Subject
		}
		found = must(find(ctx, subject, schema))
		versions[f.Name] = found.Version
	}
	return found
}

// franz-go may take a connection that breaks during a login for a wrong setting, and fail the record. Then a new client sends it.
func (r *request) produce(record kgo.Record) error {
	cluster := r.Login.Bootstrap + r.Login.Ca // A later cluster may have the same ports.
	for count := 1; ; count++ {
		if producers[cluster] == nil {
			producers[cluster] = r.kafka()
		}
		sent := record
		err := producers[cluster].ProduceSync(background, &sent).FirstErr()
		if code, ok := errors.AsType[*kerr.Error](err); err == nil || count == 5 || (ok && !code.Retriable) {
			return err
		}
		fmt.Fprintln(os.Stderr, "trying again after", err)
		producers[cluster].Close()
		delete(producers, cluster)
	}
}

func (r *request) write() any {
	client := r.registry()
	var schema sr.SubjectSchema
	switch r.Mode {
	case "register":
		schema = r.resolve(client.CreateSchema)
	case "look up":
		schema = r.resolve(client.LookupSchema)
	default:
		schema = must(client.SchemaByVersion(background, r.Subject, -1))
	}
	payload, index := encode(schema.Type, r.Files, r.Message, r.Value)
	record := &kgo.Record{Topic: r.Topic, Value: payload}
	if r.Header {
		record.Headers = []kgo.RecordHeader{{Key: idHeader, Value: must(header.AppendEncodeGUID(nil, schema.GUID, index))}}
	} else {
		record.Value = append(must(header.AppendEncode(nil, schema.ID, index)), payload...)
	}
	check(r.produce(*record))
	return map[string]any{}
}

// Appends the schema after all that it refers to.
func collect(client *sr.Client, files []file, name string, schema sr.Schema) []file {
	for _, reference := range schema.References {
		if !slices.ContainsFunc(files, func(f file) bool { return f.Name == reference.Name }) {
			found := must(client.SchemaByVersion(background, reference.Subject, reference.Version))
			files = collect(client, files, reference.Name, found.Schema)
		}
	}
	return append(files, file{Name: name, Text: schema.Schema})
}

func deserialize(client *sr.Client, record *kgo.Record) any {
	at := slices.IndexFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == idHeader })
	data := record.Value
	if at >= 0 {
		data = slices.Concat(record.Headers[at].Value, data)
	}
	id, guid, rest, err := header.DecodeIDOrGUID(data)
	check(err)
	get := func(ctx context.Context) sr.Schema {
		if guid != "" {
			return must(client.SchemaByGUID(ctx, guid)).Schema
		}
		return must(client.SchemaByID(ctx, id))
	}
	schema := get(background)
	// As in Confluent's registry, the text of a descriptor with a map has this option, which compilers refuse.
	if strings.Contains(schema.Schema, "option map_entry") {
		schema = get(sr.WithParams(background, sr.Format("serialized")))
	}
	return decode(schema.Type, collect(client, nil, "main", schema), rest)
}

func (r *request) read() any {
	start, values, left := map[string]map[int32]kgo.Offset{}, map[string][]any{}, 0
	for topic, count := range r.Topics {
		start[topic] = map[int32]kgo.Offset{0: kgo.NewOffset().At(0)}
		left += count
	}
	client, consumer := r.registry(), r.kafka(kgo.ConsumePartitions(start))
	defer consumer.Close()
	for left > 0 {
		for _, record := range consumer.PollFetches(background).Records() {
			values[record.Topic] = append(values[record.Topic], attempt(func() any { return deserialize(client, record) }))
			left--
		}
	}
	return map[string]any{"values": values}
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var r request
		check(input.Decode(&r))
		operations := map[string]func() any{
			"write":    r.write,
			"read":     r.read,
			"register": func() any { return r.resolve(r.registry().CreateSchema) },
			"admin":    func() any { return map[string]any{"claims": admin(r.registry())} },
			"compile":  func() any { return map[string]any{"descriptors": descriptors(r.Files)} },
		}
		check(json.NewEncoder(os.Stdout).Encode(attempt(operations[r.Op])))
	}
}
