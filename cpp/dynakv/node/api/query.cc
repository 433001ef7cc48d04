#include "dynakv/node/api/query.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "dynakv/adapters/system/os.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/support/percent_encoding.h"

namespace dynakv::api {
namespace {

constexpr std::uint32_t kUsualPageSize = 100;

/// Form encoders write a space as a plus sign.
Bytes decoded_parameter(BytesView text) {
  Bytes spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  auto bytes = without_percents(spaced);
  if (!bytes) refuse("the query has a malformed escape; write a percent sign as %25");
  return std::move(*bytes);
}

QuorumSize quorum_from(const Bytes& text, const std::string& name) {
  for (const QuorumSize size : {QuorumSize::majority(), QuorumSize::all(),
                                QuorumSize::local_majority(), QuorumSize::each_majority()}) {
    if (size.text() == text) return size;
  }
  const std::int64_t count = parse_integer(text).value_or(0);
  if (count < 1 || count > kReplicasMax) {
    refuse(name + " must be a number from 1 to N, quorum, all, " +
           QuorumSize::local_majority().text() + " or " + QuorumSize::each_majority().text());
  }
  return QuorumSize::count(static_cast<std::int16_t>(count));
}

}  // namespace

Query::Query(BytesView text, std::string_view allowed) {
  while (!text.empty()) {
    const BytesView pair = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(pair.size() + 1, text.size()));
    if (pair.empty()) continue;
    const std::size_t equals = std::min(pair.find('='), pair.size());
    const Bytes name = decoded_parameter(pair.substr(0, equals));
    if (name.find(' ') != Bytes::npos || allowed.find(" " + name + " ") == std::string_view::npos) {
      refuse("unknown parameter \"" + printable(name) + "\"; this route takes [" +
             std::string(allowed) + "]");
    }
    const BytesView value = pair.substr(std::min(equals + 1, pair.size()));
    if (!values_.emplace(name, decoded_parameter(value)).second) {
      refuse("the parameter " + name + " is given twice");
    }
  }
}

std::optional<Bytes> Query::find(const char* name) const {
  const auto found = values_.find(name);
  return found != values_.end() ? std::optional(found->second) : std::nullopt;
}

bool Query::flag(const char* name) const {
  const Bytes text = find(name).value_or("false");
  if (text == "true" || text == "True" || text == "1") return true;
  if (text == "false" || text == "False" || text == "0") return false;
  refuse(std::string(name) + " must be true or false");
}

std::optional<double> Query::number(const char* name) const {
  const auto text = find(name);
  if (!text) return std::nullopt;
  // Before version 20, libc++ has no std::from_chars for it.
  char* end = nullptr;
  const double number = os::strtod_in_c_locale(text->c_str(), &end);
  if (text->empty() || end != text->data() + text->size())
    refuse(std::string(name) + " must be a number");
  return number;
}

std::uint32_t Query::page_size() const {
  const auto text = find("limit");
  const std::int64_t size = text ? parse_integer(*text).value_or(0) : kUsualPageSize;
  if (size < 1 || size > kPageSizeMax) {
    refuse("limit must be an integer from 1 to " + std::to_string(kPageSizeMax));
  }
  return static_cast<std::uint32_t>(size);
}

std::optional<Duration> Query::timeout() const {
  const auto given = number("timeout");
  if (!given) return std::nullopt;
  if (!(*given >= 0.001 && *given <= kTimeoutSecondsMax)) {
    refuse("timeout must be from 0.001 to " + std::to_string(kTimeoutSecondsMax) + " seconds");
  }
  return microseconds(static_cast<std::int64_t>(*given * 1e6));
}

OperationOptions Query::options(const char* quorum) const {
  OperationOptions options;
  if (const auto text = find(quorum)) options.quorum = quorum_from(*text, quorum);
  if (const auto text = find("r")) options.prior_quorum = quorum_from(*text, "r");
  if (find("sloppy")) options.mode = flag("sloppy") ? QuorumMode::sloppy : QuorumMode::strict;
  if (const auto given = timeout()) options.timeout = *given;
  return options;
}

OperationOptions Query::key_options(const char* quorum) const {
  OperationOptions of_key = options(quorum);
  of_key.accepts_one_owner = true;
  of_key.confirms_absence = true;
  return of_key;
}

std::string Query::with(const char* name, BytesView value) const {
  auto changed = values_;
  changed[name] = value;
  std::string text;
  for (const auto& [each, bytes] : changed) {
    text.append(text.empty() ? "?" : "&").append(each).append("=").append(with_percents(bytes));
  }
  return text;
}

}  // namespace dynakv::api
