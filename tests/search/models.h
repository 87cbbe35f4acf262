/* models.h -- the models of the program `search`. Each is also a row of MODELS in main.c. */
#ifndef TESTS_SEARCH_MODELS_H
#define TESTS_SEARCH_MODELS_H

#include "tests/search/search.h"

extern const struct search_model partition_model;
extern const struct search_model raft_model;

#endif
