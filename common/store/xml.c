#include "common/store/xml.h"

#include <expat.h>
#include <limits.h>

#include "common/base/zeroed.h"

static const char NO_TEXT[] = "";

struct parse {
    XML_Parser expat;
    struct xml *root;
    struct xml *open[XML_DEPTH_MAX];      /* The elements that have not ended. */
    struct xml **ends[XML_DEPTH_MAX + 1]; /* Where the next element of each depth is linked. */
    uint32_t depth;
    uint32_t element_count;
    struct writer text; /* Since the last start tag. */
    bool is_refused;    /* Expat may call back after it was stopped. */
};

static void refuse(struct parse *p)
{
    p->is_refused = true;
    (void)XML_StopParser(p->expat, XML_FALSE);
}

static void on_doctype(void *arg, const char *name, const char *system_id, const char *public_id,
                       int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    refuse(arg);
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    (void)attributes;
    struct parse *p = arg;
    if (p->depth == XML_DEPTH_MAX || p->element_count == XML_ELEMENTS_MAX) refuse(p);
    if (p->is_refused) return;

    if (strchr(name, ':') != NULL) name = strchr(name, ':') + 1;
    struct xml *e = zeroed(sizeof *e + strlen(name) + 1);
    memcpy(e->name, name, strlen(name));
    e->text = NO_TEXT;
    *p->ends[p->depth] = e;
    p->ends[p->depth] = &e->next;
    p->open[p->depth++] = e;
    p->ends[p->depth] = &e->child;
    p->element_count++;
    writer_reset(&p->text);
}

static void on_text(void *arg, const char *text, int size)
{
    write_bytes(&((struct parse *)arg)->text, text, (size_t)size);
}

static void on_end(void *arg, const char *name)
{
    (void)name;
    struct parse *p = arg;
    if (p->is_refused) return;
    CHECK(p->depth > 0);

    struct xml *e = p->open[--p->depth];
    if (e->child != NULL || p->text.size == 0) return;
    e->text = strndup((const char *)p->text.base, p->text.size);
    CHECK(e->text != NULL);
}

void xml_free(struct xml *root)
{
    while (root != NULL) {
        struct xml *next = root->next;
        xml_free(root->child);
        if (root->text != NO_TEXT) {
            char *text;
            memcpy(&text, &root->text, sizeof text); /* It is const only for the readers. */
            explicit_bzero(text, strlen(text));
            free(text);
        }
        free(root);
        root = next;
    }
}

bool xml_is(const struct xml *element, const char *name)
{
    return element != NULL && strcmp(element->name, name) == 0;
}

const struct xml *xml_child(const struct xml *parent, const char *name)
{
    const struct xml *e = parent == NULL ? NULL : parent->child;
    while (e != NULL && !xml_is(e, name)) e = e->next;
    return e;
}

const char *xml_text(const struct xml *parent, const char *name)
{
    const struct xml *e = xml_child(parent, name);
    return e == NULL ? NO_TEXT : e->text;
}

struct xml *xml_parse(struct slice document)
{
    /* Servers send blanks while a request takes long, some of them before the declaration. */
    while (document.size > 0 && memchr(" \t\r\n", document.data[0], 4) != NULL)
        document = slice_of(document.data + 1, document.size - 1);
    if (document.size == 0 || document.size > INT_MAX) return NULL;

    struct parse p = {.expat = XML_ParserCreate(NULL), .text = writer_with(SIZE_MAX)};
    CHECK(p.expat != NULL);
    p.ends[0] = &p.root;
    XML_SetUserData(p.expat, &p);
    XML_SetElementHandler(p.expat, on_start, on_end);
    XML_SetCharacterDataHandler(p.expat, on_text);
    XML_SetStartDoctypeDeclHandler(p.expat, on_doctype);
    enum XML_Status status =
        XML_Parse(p.expat, (const char *)document.data, (int)document.size, XML_TRUE);
    XML_ParserFree(p.expat);
    if (p.text.base != NULL) explicit_bzero(p.text.base, p.text.capacity);
    writer_close(&p.text);
    if (status == XML_STATUS_OK && !p.is_refused) return p.root;

    xml_free(p.root);
    return NULL;
}
