#include "dynakv/adapters/beast/beast_http.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <limits>
#include <map>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>

namespace dynakv {

namespace http = boost::beast::http;

namespace {

/// Of a chunk's size line, these bytes count towards no limit.
constexpr std::size_t kChunkSizeBytes = 18;

bool is_singleton_field(BytesView name) {
  return name == "host" || name == "authorization" || name == "content-type" || name == "origin" ||
         name == "dynakv-context";
}

/// Trailer fields are discarded, which would change the meaning of a request with one of these.
bool must_precede_body(BytesView name) {
  return is_singleton_field(name) || name.starts_with("if-") || name.starts_with("dynakv-") ||
         name == "content-length" || name == "content-encoding" || name == "content-range" ||
         name == "transfer-encoding";
}

bool has_control_characters(BytesView text) {
  return std::ranges::any_of(text, [](char c) {
    return (static_cast<unsigned char>(c) < ' ' && c != '\t') || c == '\x7f';
  });
}

BytesView without_blanks(BytesView text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

Status set_fields(HttpRequest& request, const http::request<http::empty_body>& parsed) {
  std::map<std::string, std::string> fields;
  for (const auto& field : parsed) {
    const auto [at, is_new] = fields.try_emplace(in_lower_case(std::string(field.name_string())));
    if (!is_new && is_singleton_field(at->first)) {
      return fail(ErrorCode::protocol, "the header " + at->first + " is given twice");
    }
    at->second.append(is_new ? "" : ", ").append(field.value().data(), field.value().size());
  }
  request.fields.assign(fields.begin(), fields.end());
  return {};
}

/// RFC 9112, section 3.2.
Status set_target(HttpRequest& request, BytesView target) {
  request.host = request.field("host").value_or("");
  if (target.find('#') != BytesView::npos) {
    return fail(ErrorCode::protocol, "the request target has a fragment; write # as %23");
  }
  const bool has_no_path =
      request.method == "CONNECT" || (request.method == "OPTIONS" && target == "*");
  if (!target.starts_with('/') && !has_no_path) {
    const std::size_t colon = target.find("://");
    request.scheme = in_lower_case(target.substr(0, colon));
    if (colon == BytesView::npos || (request.scheme != "http" && request.scheme != "https")) {
      return fail(ErrorCode::protocol, "the request target must be a path or an http(s) URL");
    }
    target.remove_prefix(colon + 3);
    request.host = target.substr(0, target.find_first_of("/?"));
    target.remove_prefix(request.host.size());
    if (request.host.empty() || request.host[0] == ':' || request.host.find('@') != Bytes::npos) {
      return fail(ErrorCode::protocol, "the request target must have a host, and no user name");
    }
  }
  if (request.field("host").value_or("").find_first_of(" \t/?#\\\"<>") != BytesView::npos) {
    return fail(ErrorCode::protocol, "the Host header must be a host with an optional port");
  }
  const std::size_t mark = std::min(target.find('?'), target.size());
  request.path = mark == 0 ? "/" : target.substr(0, mark);
  request.query = target.substr(std::min(mark + 1, target.size()));
  return {};
}

/// The names are English in every locale.
std::string http_date(WallTime wall) {
  namespace chrono = std::chrono;
  const chrono::sys_seconds at(chrono::seconds(wall.milliseconds / 1000));
  const chrono::sys_days day = chrono::floor<chrono::days>(at);
  const chrono::year_month_day date(day);
  const auto second = static_cast<int>((at - day).count());
  constexpr std::array kDays = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr std::array kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                  "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  std::array<char, 96> text{};
  std::snprintf(text.data(), text.size(), "%s, %02u %s %04d %02d:%02d:%02d GMT",
                kDays.at(chrono::weekday(day).c_encoding()), unsigned{date.day()},
                kMonths.at(unsigned{date.month()} - 1), int{date.year()}, second / 3600,
                second / 60 % 60, second % 60);
  return text.data();
}

}  // namespace

std::string in_lower_case(BytesView text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

std::vector<std::string> list_elements(BytesView value) {
  std::vector<std::string> elements;
  while (!value.empty()) {
    const BytesView element = value.substr(0, value.find(','));
    value.remove_prefix(std::min(element.size() + 1, value.size()));
    if (!without_blanks(element).empty())
      elements.push_back(in_lower_case(without_blanks(element)));
  }
  return elements;
}

std::optional<BytesView> HttpRequest::field(BytesView name) const {
  for (const auto& [each, value] : fields) {
    if (each == name) return value;
  }
  return std::nullopt;
}

std::size_t HttpRequest::bytes() const {
  std::size_t total = method.size() + path.size() + query.size() + host.size() + body.size();
  for (const auto& each : fields) total += sizeof(each) + each.first.size() + each.second.size();
  return total;
}

Result<std::optional<HttpRequest>> HttpReader::next() {
  Result<bool> has_moved = true;
  while (has_moved && *has_moved && part_ != Part::done) has_moved = step();
  if (used_ >= input_.size() / 2) input_.erase(0, std::exchange(used_, 0));
  if (input_.empty()) release(input_);
  if (!has_moved) return fail(has_moved.error());
  if (part_ != Part::done) return std::optional<HttpRequest>();
  part_ = Part::line;
  waiting_ = Waiting::no;
  return std::exchange(request_, {});
}

Result<bool> HttpReader::step() {
  const BytesView unread = BytesView(input_).substr(used_);
  if (part_ == Part::content) {
    const BytesView content = unread.substr(0, content_left_);
    request_.body.append(content);
    used_ += content.size();
    content_left_ -= content.size();
    if (content_left_ == 0) part_ = is_chunked_ ? Part::chunk_end : Part::done;
    return content_left_ == 0;
  }
  if (part_ == Part::line && unread.starts_with("HEAD ")) request_.method = "HEAD";
  const std::size_t end = unread.substr(0, line_bytes_max()).find('\n', searched_);
  Status read;
  if (end == BytesView::npos) {
    searched_ = unread.size();
    if (unread.size() < line_bytes_max()) return false;
    read = refuse_long_line();
  } else if (end == 0 || unread[end - 1] != '\r') {
    read = refuse(400, "each line of a request must end with CRLF");
  } else {
    searched_ = 0;
    used_ += end + 1;
    read = read_line(unread.substr(0, end - 1));
  }
  if (!read) return fail(read.error());
  return true;
}

std::size_t HttpReader::line_bytes_max() const {
  if (part_ == Part::line) return body_bytes_max_ > 0 ? kHttpLineBytesMax : kHttpRequestBytesMax;
  if (part_ == Part::chunk_end) return 2;
  return field_bytes_left_ + (part_ == Part::chunk_size ? kChunkSizeBytes : 2);
}

Status HttpReader::refuse_long_line() {
  if (part_ == Part::line) {
    return refuse(414,
                  "the request line is longer than " + std::to_string(line_bytes_max()) + " bytes");
  }
  if (part_ == Part::chunk_end) return refuse(400, "a chunk is longer than its size");
  const std::string what =
      part_ == Part::fields ? "the header fields" : "the chunk extensions and trailer fields";
  return refuse(400, what + " are longer than " + std::to_string(kHttpRequestBytesMax) + " bytes");
}

Status HttpReader::read_line(BytesView line) {
  if (part_ == Part::chunk_size) return read_chunk_size(line);
  if (part_ == Part::chunk_end) {
    part_ = Part::chunk_size;
    return {};
  }
  if (part_ == Part::line) {
    if (line.empty()) return {};  // some clients send one after a body
    header_.assign(line).append("\r\n");
    field_bytes_left_ = kHttpRequestBytesMax;
    part_ = Part::fields;
    const BytesView version = line.substr(line.rfind(' ') + 1);
    if (version.size() != 8 || !version.starts_with("HTTP/")) {
      return refuse(400, "the request line must end with the HTTP version");
    }
    if (version[5] != '1') return refuse(505, "only HTTP/1.0 and HTTP/1.1 are supported");
    // A later minor version is served as 1.1, which Beast does not do.
    if (version[7] > '1' && version[7] <= '9') header_[line.size() - 1] = '1';
    return {};
  }
  field_bytes_left_ -= std::min(field_bytes_left_, line.size() + 2);
  if (line.starts_with(' ') || line.starts_with('\t')) {
    return refuse(400, "a field cannot continue on another line");
  }
  if (part_ == Part::trailer) return read_trailer(line);
  header_.append(line).append("\r\n");
  return line.empty() ? read_header() : Status();
}

Status HttpReader::read_header() {
  const Bytes header = std::exchange(header_, {});
  http::request_parser<http::empty_body> parser;
  parser.header_limit(static_cast<std::uint32_t>(header.size()));
  parser.body_limit(std::numeric_limits<std::uint64_t>::max());
  boost::system::error_code error;
  parser.put(boost::asio::buffer(header), error);
  if (error) return refuse(400, "the request is malformed: " + error.message());
  const auto& parsed = parser.get();
  request_.method = std::string(parsed.method_string());
  // The message's own keep_alive() would see only the first Connection field.
  request_.keeps_open = parser.keep_alive();
  if (Status set = set_fields(request_, parsed); !set) return set;
  if (Status set = set_target(request_, std::string(parsed.target())); !set) return set;
  const bool is_http_10 = parsed.version() == 10;
  if (!is_http_10 && !request_.field("host")) {
    return refuse(400, "an HTTP/1.1 request needs a Host header");
  }
  if (parsed.method() == http::verb::unknown && request_.method != "QUERY") {
    return refuse(501, "the method " + printable(request_.method) + " is not implemented");
  }
  waiting_ = Waiting::for_body;
  for (const std::string& expectation : list_elements(request_.field("expect").value_or(""))) {
    if (expectation != "100-continue") return refuse(417, "Expect can only be 100-continue");
    if (!is_http_10) waiting_ = Waiting::for_continue;
  }
  return read_framing(is_http_10, parser.content_length().value_or(0));
}

Status HttpReader::read_framing(bool is_http_10, std::uint64_t length) {
  const auto encoding = request_.field("transfer-encoding");
  is_chunked_ = encoding.has_value();
  if (!is_chunked_ && length == 0) {
    part_ = Part::done;
    return {};
  }
  if (body_bytes_max_ == 0) return refuse(400, "a request body is not allowed");
  if (!is_chunked_) return expect_content(length);
  const std::vector<std::string> codings = list_elements(*encoding);
  if (is_http_10 || request_.field("content-length") || codings.empty() ||
      codings.back() != "chunked") {
    return refuse(400,
                  "Transfer-Encoding must end with chunked, needs HTTP/1.1, and excludes "
                  "Content-Length");
  }
  if (codings.size() > 1) return refuse(501, "chunked is the only supported Transfer-Encoding");
  field_bytes_left_ = kHttpRequestBytesMax;
  part_ = Part::chunk_size;
  return {};
}

Status HttpReader::read_chunk_size(BytesView line) {
  std::uint64_t size = 0;
  const auto parsed = std::from_chars(line.data(), line.data() + line.size(), size, 16);
  const BytesView rest = line.substr(static_cast<std::size_t>(parsed.ptr - line.data()));
  if (parsed.ec != std::errc() || has_control_characters(rest) ||
      !(rest.empty() || without_blanks(rest).starts_with(';'))) {
    return refuse(400, "a chunk must begin with its size in hexadecimal");
  }
  field_bytes_left_ -= std::max(line.size() + 2, kChunkSizeBytes) - kChunkSizeBytes;
  if (size > 0) return expect_content(size);
  part_ = Part::trailer;
  return {};
}

Status HttpReader::read_trailer(BytesView line) {
  if (line.empty()) {
    part_ = Part::done;
    return {};
  }
  const std::string name = in_lower_case(line.substr(0, line.find(':')));
  if (name.empty() || name.size() == line.size() || name.find_first_of(" \t") != Bytes::npos ||
      has_control_characters(line)) {
    return refuse(400, "a trailer field is malformed");
  }
  if (!must_precede_body(name)) return {};
  return refuse(400, printable(name) + " cannot be a trailer field; send it in the header");
}

Status HttpReader::expect_content(std::uint64_t bytes) {
  if (bytes > body_bytes_max_ - request_.body.size()) {
    error_status_ = 413;
    return fail(ErrorCode::value_too_large,
                "the request body is larger than " + std::to_string(body_bytes_max_) + " bytes");
  }
  content_left_ = bytes;
  part_ = Part::content;
  return {};
}

Status HttpReader::refuse(int status, std::string message) {
  error_status_ = status;
  return fail(ErrorCode::protocol, std::move(message));
}

std::size_t HttpReader::held_bytes() const {
  return unread_bytes() + header_.size() + request_.bytes();
}

HttpReader::Waiting HttpReader::take_waiting() { return std::exchange(waiting_, Waiting::no); }

void encode_http(const HttpRequest& request, const HttpAnswer& answer, WallTime date, Bytes& out) {
  const auto reason = http::obsolete_reason(static_cast<http::status>(answer.status));
  out += "HTTP/1.1 " + std::to_string(answer.status) + " " + std::string(reason) + "\r\n";
  const auto add = [&out](BytesView name, BytesView value) {
    out.append(name).append(": ").append(value).append("\r\n");
  };
  const bool has_content = answer.status != 204 && answer.status != 304;
  add("Date", http_date(date));
  if (has_content) {
    add("Content-Type", answer.type);
    add("Content-Length", std::to_string(answer.text.size()));
  }
  add("Connection", request.keeps_open && !answer.closes ? "keep-alive" : "close");
  add("Cache-Control", "no-store");
  add("X-Content-Type-Options", "nosniff");
  if (answer.status == 401) add("WWW-Authenticate", R"(Basic realm="DynaKV", charset="UTF-8")");
  for (const auto& [name, value] : answer.fields) add(name, value);
  out += "\r\n";
  if (has_content && request.method != "HEAD") out += answer.text;
}

}  // namespace dynakv
