// A load generator for the Redis protocol and HTTP that costs little beside the servers.
//
//   dynakv_socket_load CONNECTIONS REPLIES SECONDS KEYS HOST:PORT... < REQUESTS
//
// Each connection sends the requests, waits for that many replies, and repeats. Every "######" in
// them becomes a random number below KEYS. It prints "ready" when it is connected and then the
// rounds per second, and fails on any error reply. redis-benchmark cannot do this: it has no way to
// add one WAIT to each pipeline.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <iostream>
#include <iterator>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::string_view kPlaceholder = "######";

struct Connection {
  int socket = -1;
  int replies_left = 0;
  std::string input;
};

void require(bool condition, std::string_view problem) {
  if (!condition) throw std::runtime_error(std::string(problem));
}

int dial(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  sockaddr_in target{
      .sin_family = AF_INET,
      .sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(colon + 1))))};
  require(::inet_pton(AF_INET, address.substr(0, colon).c_str(), &target.sin_addr) == 1, address);
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  require(::connect(socket, reinterpret_cast<sockaddr*>(&target), sizeof(target)) == 0, address);
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return socket;
}

/// The length of the first reply; 0 if it is incomplete.
std::size_t reply_length(std::string_view input) {
  const bool is_http = input.starts_with('H');
  const std::string_view separator = is_http ? "\r\n\r\n" : "\r\n";
  const std::size_t end = input.find(separator);
  if (end == std::string_view::npos) return 0;
  const std::string_view head = input.substr(0, end);
  require(is_http ? head.starts_with("HTTP/1.1 2") : !head.starts_with('-') && head != "$-1", head);
  if (head.starts_with('*')) {  // of WAITAOF: two integers
    const std::size_t first = input.find(separator, end + 2);
    const std::size_t last = first == std::string_view::npos ? first : input.find('\n', first + 2);
    return last == std::string_view::npos ? 0 : last + 1;
  }
  const std::string_view label = is_http ? "Content-Length: " : "$";
  std::size_t length = end + separator.size();
  if (const std::size_t at = head.find(label); at != std::string_view::npos) {
    length += std::strtoul(head.data() + at + label.size(), nullptr, 10) + (is_http ? 0 : 2);
  }
  return length <= input.size() ? length : 0;
}

class Load {
 public:
  Load(std::string requests, int reply_count, unsigned long key_count)
      : requests_(std::move(requests)), reply_count_(reply_count), key_count_(key_count) {
    for (std::size_t at = requests_.find(kPlaceholder); at != std::string::npos;
         at = requests_.find(kPlaceholder, at + kPlaceholder.size())) {
      placeholders_.push_back(at);
    }
  }

  void send(Connection& connection) {
    for (const std::size_t at : placeholders_) {
      auto number = random_() % key_count_;
      for (std::size_t i = kPlaceholder.size(); i-- > 0; number /= 10) {
        requests_[at + i] = static_cast<char>('0' + number % 10);
      }
    }
    const auto sent = ::write(connection.socket, requests_.data(), requests_.size());
    require(sent == static_cast<ssize_t>(requests_.size()), "cannot send");
    connection.replies_left = reply_count_;
  }

  /// True when all replies have arrived.
  bool receive(Connection& connection) {
    const auto size = ::read(connection.socket, buffer_.data(), buffer_.size());
    require(size > 0, "the server closed the connection");
    connection.input.append(buffer_.data(), static_cast<std::size_t>(size));
    std::string_view unread = connection.input;
    for (std::size_t length = reply_length(unread); length > 0; length = reply_length(unread)) {
      unread.remove_prefix(length);
      --connection.replies_left;
    }
    connection.input.erase(0, connection.input.size() - unread.size());
    return connection.replies_left == 0;
  }

 private:
  std::string requests_;
  int reply_count_;
  unsigned long key_count_;
  std::vector<std::size_t> placeholders_;
  std::minstd_rand random_{std::random_device()()};
  std::array<char, 65536> buffer_{};
};

class Driver {
 public:
  explicit Driver(const std::vector<std::string>& arguments)
      : load_({std::istreambuf_iterator<char>(std::cin), {}}, std::stoi(arguments[1]),
              std::stoul(arguments[3])),
        connections_(std::stoul(arguments[0])),
        seconds_(std::stod(arguments[2])) {
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      connections_[i].socket = dial(arguments[4 + i % (arguments.size() - 4)]);
      epoll_event interest{.events = EPOLLIN, .data = {.ptr = &connections_[i]}};
      ::epoll_ctl(poller_, EPOLL_CTL_ADD, connections_[i].socket, &interest);
    }
    std::puts("ready");
    std::fflush(stdout);
    begun_ = std::chrono::steady_clock::now();
  }

  void run() {
    for (Connection& connection : connections_) load_.send(connection);
    double rounds = 0;
    while (elapsed() < seconds_) {
      receive(100, [&](Connection& connection) {
        ++rounds;
        load_.send(connection);
      });
    }
    std::printf("%.1f\n", rounds / elapsed());
  }

 private:
  double elapsed() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - begun_).count();
  }

  /// Calls `ended` for each connection whose round ends.
  template <typename Ended>
  void receive(int timeout_ms, const Ended& ended) {
    std::array<epoll_event, 64> events{};
    const int count = ::epoll_wait(poller_, events.data(), events.size(), timeout_ms);
    for (int i = 0; i < count; ++i) {
      auto& connection = *static_cast<Connection*>(events[static_cast<std::size_t>(i)].data.ptr);
      if (load_.receive(connection)) ended(connection);
    }
  }

  Load load_;
  std::vector<Connection> connections_;
  double seconds_;
  int poller_ = ::epoll_create1(0);
  std::chrono::steady_clock::time_point begun_;
};

void run(const std::vector<std::string>& arguments) {
  require(arguments.size() > 4, "usage: CONNECTIONS REPLIES SECONDS KEYS HOST:PORT... < REQUESTS");
  Driver(arguments).run();
}

}  // namespace

int main(int argc, char** argv) {
  try {
    run({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "dynakv_socket_load: %s\n", error.what());
    return 1;
  }
}
