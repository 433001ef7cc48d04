#include "dynakv/node/api/paging.h"

#include <utility>

namespace dynakv::api {

bool is_late(const RoutedCall& call) {
  return call.time_left() < kServiceTimeout * 3 || call.is_abandoned();
}

bool is_page_link(BytesView text) {
  const std::size_t mark = text.find('?', text.find("/v1/buckets"));
  return mark != BytesView::npos && (text.find("cursor=", mark) != BytesView::npos ||
                                     text.find("after=", mark) != BytesView::npos);
}

Bytes after_in(const Query& query) {
  Bytes after = query.bytes("after");
  if (is_page_link(after)) {
    refuse("after takes a name, not a page's next; next is the path of the following request");
  }
  return after;
}

Json next_link(const RoutedCall& call, const char* parameter, BytesView next) {
  if (next.empty()) return nullptr;
  return call.request.path + call.query.with(parameter, next);
}

HttpAnswer page_answer(const RoutedCall& call, Json entries, const char* parameter,
                       BytesView next) {
  Json page = Json::object({{"next", next_link(call, parameter, next)}});
  page[call.resource] = std::move(entries);
  HttpAnswer answer = json_answer(page);
  call.share.spend(answer.text.size());
  return answer;
}

}  // namespace dynakv::api
