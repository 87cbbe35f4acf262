/* descriptor.h -- the field numbers of google/protobuf/descriptor.proto. For this directory. */
#ifndef SCHEMAS_PROTOBUF_DESCRIPTOR_H
#define SCHEMAS_PROTOBUF_DESCRIPTOR_H

/* clang-format off */
enum {
    D_NAME = 1, /* Of each element. */
    D_FILE_PACKAGE = 2, D_FILE_IMPORT = 3, D_FILE_MESSAGE = 4, D_FILE_ENUM = 5, D_FILE_SERVICE = 6,
    D_FILE_EXTENSION = 7, D_FILE_OPTIONS = 8, D_FILE_PUBLIC = 10, D_FILE_WEAK = 11,
    D_FILE_SYNTAX = 12,
    D_MESSAGE_FIELD = 2, D_MESSAGE_MESSAGE = 3, D_MESSAGE_ENUM = 4, D_MESSAGE_EXTENSIONS = 5,
    D_MESSAGE_EXTENSION = 6, D_MESSAGE_OPTIONS = 7, D_MESSAGE_ONEOF = 8, D_MESSAGE_RESERVED = 9,
    D_MESSAGE_RESERVED_NAME = 10, D_MESSAGE_OPTIONS_MAP_ENTRY = 7,
    D_FIELD_EXTENDEE = 2, D_FIELD_NUMBER = 3, D_FIELD_LABEL = 4, D_FIELD_TYPE = 5,
    D_FIELD_TYPE_NAME = 6, D_FIELD_DEFAULT = 7, D_FIELD_OPTIONS = 8, D_FIELD_ONEOF = 9,
    D_FIELD_JSON_NAME = 10, D_FIELD_PROTO3_OPTIONAL = 17,
    D_ENUM_CONSTANT = 2, D_ENUM_OPTIONS = 3, D_ENUM_RESERVED = 4, D_ENUM_RESERVED_NAME = 5,
    D_CONSTANT_NUMBER = 2, D_CONSTANT_OPTIONS = 3,
    D_RANGE_START = 1, D_RANGE_END = 2, /* The end is the last number only in an enum. */
    D_SERVICE_METHOD = 2, D_SERVICE_OPTIONS = 3,
    /* The response's type and stream have the next numbers. */
    D_METHOD_TYPE = 2, D_METHOD_OPTIONS = 4, D_METHOD_STREAM = 5,
};
/* clang-format on */

#endif
