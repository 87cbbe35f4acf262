#include "schemas/registry/settings.h"

enum form { FORM_TEXT, FORM_LEVEL, FORM_POLICY, FORM_FLAG, FORM_METADATA, FORM_RULE_SET };

static const struct {
    const char *name;
    enum form form;
} SETTINGS[] = {
#define X(id, name, form) {name, FORM_##form},
    REGISTRY_SETTINGS(X)
#undef X
};

/* clang-format off */
static const char *const CHOICES[][8] = {
    [FORM_LEVEL] = {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
                    "FULL", "FULL_TRANSITIVE"},
    [FORM_POLICY] = {"STRICT", "LENIENT"},
    [FORM_FLAG] = {"true", "false"},
};
static const char *const MODES[] = {
    "", "READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD",
};
/* clang-format on */

const char *registry_mode_name(enum registry_mode mode)
{
    return MODES[mode];
}

enum registry_mode registry_mode_of(struct slice name)
{
    enum registry_mode mode = MODE_FORWARD;
    while (mode != MODE_UNSET && !words_are_any_case(name, MODES[mode])) mode--;
    return mode;
}

const char *setting_member(enum registry_setting setting, enum settings_form form)
{
    return setting == SET_LEVEL && form == SETTINGS_UPDATE ? "compatibility"
                                                           : SETTINGS[setting].name;
}

void settings_write(const struct registry_settings *s, enum settings_form form, struct writer *out)
{
    for (enum registry_setting i = 0; i < SET_COUNT; i++) {
        if (SETTINGS[i].form < FORM_FLAG) {
            member_write_text(out, setting_member(i, form), s->values[i]);
        } else {
            member_write_json(out, setting_member(i, form), s->values[i]);
        }
    }
}

static bool read_value(struct region *region, enum form form, const struct json_node *node,
                       struct slice *out)
{
    struct slice text = {0};
    *out = text;
    if (form == FORM_METADATA) return annotation_read(region, ANNOTATION_METADATA, node, out);
    if (form == FORM_RULE_SET) return annotation_read(region, ANNOTATION_RULE_SET, node, out);
    if (!member_text(node, &text)) return false;

    if (form == FORM_TEXT && text.size > 0) *out = text;
    for (const char *const *choice = CHOICES[form]; *choice != NULL; choice++) {
        if (words_are_any_case(text, *choice)) *out = slice_of_text(*choice);
    }
    /* Confluent takes an unknown policy as none. */
    return out->data != NULL || text.data == NULL || form == FORM_TEXT || form == FORM_POLICY;
}

enum registry_setting settings_update(struct region *region, const struct json_node *object,
                                      enum settings_form form, struct registry_settings *s)
{
    for (enum registry_setting i = 0; i < SET_COUNT; i++) {
        const struct json_node *node = json_node_get(object, setting_member(i, form));
        if (node != NULL && !read_value(region, SETTINGS[i].form, node, &s->values[i])) return i;
    }
    return SET_COUNT;
}
