/* xml.h -- reads a small XML document into a tree: the wrapper of Expat. Pure except for memory;
 * any thread. Attributes are ignored, and names lose their namespace prefix. */
#ifndef COMMON_STORE_XML_H
#define COMMON_STORE_XML_H

#include "common/base/bytes.h"

#define XML_DEPTH_MAX 16
#define XML_ELEMENTS_MAX 50000

struct xml {
    const char *text; /* Never NULL. Empty if the element has children. */
    struct xml *child;
    struct xml *next;
    char name[];
};

/* Returns the root. Returns NULL if the document is malformed or incomplete, exceeds a limit, or
 * has a DOCTYPE. */
struct xml *xml_parse(struct slice document);

/* Returns the first child with this name, or NULL. `parent` may be NULL. */
const struct xml *xml_child(const struct xml *parent, const char *name);

/* Returns the text of that child; "" if there is none. */
const char *xml_text(const struct xml *parent, const char *name);

bool xml_is(const struct xml *element, const char *name); /* `element` may be NULL. */

void xml_free(struct xml *root); /* It wipes the texts. NULL is allowed. */

#endif
