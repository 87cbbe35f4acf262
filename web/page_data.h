/* page_data.h -- page/index.html and its Content-Security-Policy. embed.py generates them. */
#ifndef WEB_PAGE_DATA_H
#define WEB_PAGE_DATA_H

#include <stddef.h>
#include <stdint.h>

extern const uint8_t web_page[];
extern const size_t web_page_size;
extern const char web_page_policy[];

#endif
