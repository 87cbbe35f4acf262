/* settings.h -- the settings and the mode of a subject, a context or the registry. */
#ifndef SCHEMAS_REGISTRY_SETTINGS_H
#define SCHEMAS_REGISTRY_SETTINGS_H

#include "schemas/registry/annotations.h"

/* In the order of their JSON. */
/* clang-format off */
#define REGISTRY_SETTINGS(X)                                 \
    X(ALIAS,                "alias",               TEXT)     \
    X(ALIAS_FOR_DEKS,       "aliasForDeks",        TEXT)     \
    X(NORMALIZE,            "normalize",           FLAG)     \
    X(VALIDATE_FIELDS,      "validateFields",      FLAG)     \
    X(VALIDATE_NEW_SCHEMAS, "validateNewSchemas",  FLAG)     \
    X(VALIDATE_RULES,       "validateRules",       FLAG)     \
    X(LEVEL,                "compatibilityLevel",  LEVEL)    \
    X(POLICY,               "compatibilityPolicy", POLICY)   \
    X(GROUP,                "compatibilityGroup",  TEXT)     \
    X(DEFAULT_METADATA,     "defaultMetadata",     METADATA) \
    X(OVERRIDE_METADATA,    "overrideMetadata",    METADATA) \
    X(DEFAULT_RULE_SET,     "defaultRuleSet",      RULE_SET) \
    X(OVERRIDE_RULE_SET,    "overrideRuleSet",     RULE_SET)

enum registry_setting {
#define X(id, name, form) SET_##id,
    REGISTRY_SETTINGS(X)
#undef X
    SET_COUNT
};
/* clang-format on */

/* A value is text, "true", "false" or an annotation; absent if it is not set. */
struct registry_settings {
    struct slice values[SET_COUNT];
};

/* A request to change settings, and its response, call the level "compatibility". */
enum settings_form { SETTINGS_STORED, SETTINGS_UPDATE };

/* Each member replaces its setting, and null removes it. Returns SET_COUNT, or the setting whose
 * value is invalid. */
enum registry_setting settings_update(struct region *region, const struct json_node *object,
                                      enum settings_form form, struct registry_settings *s);

/* Appends members to an open object. */
void settings_write(const struct registry_settings *s, enum settings_form form, struct writer *out);
const char *setting_member(enum registry_setting setting, enum settings_form form);

enum registry_mode {
    MODE_UNSET,
    MODE_READWRITE,
    MODE_READONLY,
    MODE_READONLY_OVERRIDE,
    MODE_IMPORT,
    MODE_FORWARD,
};

const char *registry_mode_name(enum registry_mode mode);
enum registry_mode registry_mode_of(struct slice name); /* MODE_UNSET if it is unknown. */

static inline bool registry_mode_imports(enum registry_mode mode)
{
    return mode == MODE_IMPORT || mode == MODE_FORWARD;
}

#endif
