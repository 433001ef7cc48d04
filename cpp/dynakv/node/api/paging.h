// What the routes that return pages have in common. Each page has `next`: the path of the following
// page, or null.
#pragma once

#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/routes.h"

namespace dynakv::api {

/// Of one response. Beyond them, a page is returned short, and `next` continues it.
inline constexpr int kRequestsPerPageMax = 64;

/// Starting further requests for a page would risk the connection's timeout, or it is abandoned.
bool is_late(const RoutedCall& call);

bool is_page_link(BytesView text);
/// Any name is a valid position, so a link in its place would silently select a wrong page. Throws
/// if `after` looks like one.
Bytes after_in(const Query& query);

/// The request's path and query with one parameter replaced; null if `next` is empty.
Json next_link(const RoutedCall& call, const char* parameter, BytesView next);
/// The page is named after the last segment of the path.
HttpAnswer page_answer(const RoutedCall& call, Json entries, const char* parameter, BytesView next);

}  // namespace dynakv::api
