/* s3_list.h -- the listings of store.h on S3. Private to common/store/. */
#ifndef COMMON_STORE_S3_LIST_H
#define COMMON_STORE_S3_LIST_H

#include "common/store/store_backend.h"

MUST_USE int s3_list(struct store_call *c, struct store_listing *l, store_visit_fn *visit,
                     void *arg);
MUST_USE int s3_list_uploads(struct store_call *c, struct store_listing *l,
                             store_visit_upload_fn *visit, void *arg);

#endif
