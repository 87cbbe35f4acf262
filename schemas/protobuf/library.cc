#include "schemas/protobuf/library.h"

#include <google/protobuf/api.pb.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/type.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/wrappers.pb.h>
#include <limits.h>
#include <stdio.h>

namespace pb = google::protobuf;

namespace
{

struct Resolver : pb::util::TypeResolver {
    const library_conversion *c;

    pb::util::Status resolve(const std::string &url, bool is_enum, pb::Message *type)
    {
        library_bytes found = c->describe(c->context, {url.data(), url.size()}, is_enum);
        if (found.data != nullptr && type->ParseFromArray(found.data, static_cast<int>(found.size)))
            return pb::util::OkStatus();
        return pb::util::NotFoundError("the schema does not define " + url);
    }

    pb::util::Status ResolveMessageType(const std::string &url, pb::Type *type) override
    {
        return resolve(url, false, type);
    }

    pb::util::Status ResolveEnumType(const std::string &url, pb::Enum *type) override
    {
        return resolve(url, true, type);
    }
};

struct Sink : pb::io::CopyingOutputStream {
    library_output output;

    bool Write(const void *data, int size) override
    {
        return output.write(output.context, data, static_cast<size_t>(size));
    }
};

std::string string_of(library_bytes bytes)
{
    return bytes.size == 0 ? "" : std::string(static_cast<const char *>(bytes.data), bytes.size);
}

void put(library_output output, const std::string &bytes)
{
    output.write(output.context, bytes.data(), bytes.size());
}

pb::util::Status convert(const library_conversion *c)
{
    if (c->input.size > INT_MAX) return pb::util::InvalidArgumentError("the input is too large");

    Resolver resolver;
    Sink sink;
    resolver.c = c;
    sink.output = c->output;
    pb::io::ArrayInputStream input(c->input.data, static_cast<int>(c->input.size));
    pb::io::CopyingOutputStreamAdaptor output(&sink);
    std::string url = string_of(c->type_url);
    return c->is_to_json ? pb::util::BinaryToJsonStream(&resolver, url, &input, &output)
                         : pb::util::JsonToBinaryStream(&resolver, url, &input, &output);
}

} // namespace

bool protobuf_library_convert(const library_conversion *c, char *why, size_t why_size)
{
    try {
        pb::util::Status status = convert(c);
        if (!status.ok()) snprintf(why, why_size, "%s", status.message().ToString().c_str());
        return status.ok();
    } catch (const pb::FatalException &failed_assertion) {
        snprintf(why, why_size, "%s", failed_assertion.what());
        return false;
    }
}

bool protobuf_library_file(size_t index, library_output output)
{
    static const pb::Descriptor *(*const TYPES[])() = {
        pb::Any::descriptor,      pb::Api::descriptor,           pb::DescriptorProto::descriptor,
        pb::Duration::descriptor, pb::Empty::descriptor,         pb::FieldMask::descriptor,
        pb::Struct::descriptor,   pb::SourceContext::descriptor, pb::Timestamp::descriptor,
        pb::Type::descriptor,     pb::BoolValue::descriptor};
    if (index >= sizeof TYPES / sizeof *TYPES) return false;

    pb::FileDescriptorProto file;
    TYPES[index]()->file()->CopyTo(&file);
    put(output, file.SerializeAsString());
    return true;
}

void protobuf_library_to_base64(library_bytes input, library_output output)
{
    std::string text;
    pb::Base64Escape(string_of(input), &text);
    put(output, text);
}

bool protobuf_library_from_base64(library_bytes input, library_output output)
{
    std::string bytes;
    if (!pb::Base64Unescape(string_of(input), &bytes)) return false;

    put(output, bytes);
    return true;
}

const void *protobuf_library_once(const void *(*make)(void))
{
    static const void *const made = (pb::SetLogHandler(nullptr), make());
    return made;
}
