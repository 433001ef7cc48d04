#include "sim_run/frontends/pubsub_clients.h"

#include <algorithm>

#include "dynakv/domain/object/entry.h"

namespace dynakv::frontend_sim {
namespace {

constexpr int kChannelCount = 3;
constexpr int kHealedRoundCountMax = 12;
constexpr Duration kHealedRoundPause = seconds(5);
constexpr Duration kPublishTimeMax = seconds(300);
/// The slowest links take as long.
constexpr Duration kDeliveryTime = seconds(2);
constexpr const char* kPublishScript =
    "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', ARGV[1], ARGV[2])";

std::int64_t last_number_in(BytesView words) {
  words.remove_suffix(1);
  return parse_integer(words.substr(words.rfind(' ') + 1)).value_or(-1);
}

}  // namespace

void PubSubClients::schedule() {
  // The other model repeats and reorders messages, which no connection does.
  is_active_ = plan_.simulation.network.model == NetworkModel::stream;
  for (int i = 0; is_active_ && i < plan_.frontend_connection_count; ++i) {
    Instant at{random_.between(0, plan_.length.nanoseconds - 1)};
    const bool subscribes = i % 2 == 0;
    if (!subscribes && !plan_.faults.empty() && random_.chance(2, 3)) {
      const Instant fault = plan_.faults[random_.below(plan_.faults.size())].at;
      at = std::clamp(fault - microseconds(random_.between(0, 5'000)), Instant{},
                      Instant{} + plan_.length);
    }
    const auto node = static_cast<int>(random_.between(0, simulation_.node_count() - 1));
    simulation_.at(at, [=, this, channel = "news" + std::to_string(i / 2 % kChannelCount)] {
      subscribes ? subscribe(node, channel) : publish(node, channel, random_.between(1, 6), true);
    });
  }
}

RedisConnection* PubSubClients::connect(int node) {
  if (!simulation_.node(node).has_layout()) return nullptr;
  FrontendProcess* process = process_of_(node);
  return process != nullptr ? &connections_.emplace_back(simulation_, *process) : nullptr;
}

void PubSubClients::subscribe(int node, const Bytes& channel) {
  RedisConnection* connection = connect(node);
  if (connection == nullptr) return;
  Subscriber& subscriber = subscribers_.emplace_back(Subscriber{connection, node, channel});
  connection->on_message = [this, &subscriber](const std::string& words) {
    receive(subscriber, words);
  };
  const bool by_pattern = random_.chance(1, 3);
  connection->send(
      {{by_pattern ? "PSUBSCRIBE" : "SUBSCRIBE", by_pattern ? "*" + channel : channel}},
      [this, &subscriber](const std::optional<std::string>& words) {
        if (words && !words->starts_with('-')) subscriber.confirmed_at = simulation_.now();
      });
}

void PubSubClients::publish(int node, const Bytes& channel, std::int64_t count, bool has_scripts) {
  RedisConnection* connection = connect(node);
  for (std::int64_t left = connection != nullptr ? count : 0; left > 0; --left) {
    const Bytes message = std::to_string(publications_.size());
    Publication& publication =
        publications_.emplace_back(Publication{connection, node, channel, simulation_.now()});
    ++unanswered_count_;
    std::vector<Bytes> command{"PUBLISH", channel, message};
    if (has_scripts && random_.chance(1, 2)) {
      command = {"EVAL", kPublishScript, "1", "published", channel, message};
    }
    connection->send({command}, [this, &publication](const std::optional<std::string>& words) {
      publication.outcome = words;
      --unanswered_count_;
    });
  }
}

void PubSubClients::receive(Subscriber& subscriber, const std::string& words) {
  const auto number = static_cast<std::size_t>(last_number_in(words));
  const std::string subject = "a subscriber of " + subscriber.channel + " got " + words;
  if (number >= publications_.size() || publications_[number].channel != subscriber.channel) {
    return report(subject + "which was not published there");
  }
  if (!subscriber.confirmed_at) report(subject + "before its confirmation");
  if (!subscriber.received.insert(number).second) return report(subject + "twice");
  std::size_t& last = subscriber.last_of_publisher[publications_[number].connection];
  if (number < last) report(subject + "after a later message of its publisher");
  last = number;
}

void PubSubClients::settle() {
  simulation_.run_for(milliseconds(20));
  if (!simulation_.run_until([this] { return unanswered_count_ == 0; }, kPublishTimeMax)) {
    oracle_.report("liveness", "a publisher never got its reply");
  }
  simulation_.run_for(kDeliveryTime);
}

void PubSubClients::check_deliveries() {
  for (std::size_t number = 0; number < publications_.size(); ++number) {
    const Publication& publication = publications_[number];
    const std::string subject = "message " + std::to_string(number);
    std::int64_t possible_count = 0;
    for (const Subscriber& subscriber : subscribers_) {
      if (subscriber.channel != publication.channel) continue;
      const bool has_it = subscriber.received.contains(number);
      if (has_it && publication.is_refused()) report(subject + " arrived, but was refused");
      // A connection that has ended may have lost what was on its way.
      if (has_it || !subscriber.connection->is_open()) {
        ++possible_count;
      } else if (publication.is_acknowledged() && subscriber.node == publication.node &&
                 subscriber.confirmed_at.value_or(Instant::far_future()) < publication.sent_at) {
        report(subject + " missed a subscriber of its own node");
      }
    }
    if (publication.is_acknowledged() && last_number_in(*publication.outcome) > possible_count) {
      report(subject + " reached fewer subscribers than PUBLISH counted");
    }
  }
}

bool PubSubClients::does_every_node_reach_all(const Bytes& channel) {
  const std::size_t first_subscriber = subscribers_.size();
  const std::size_t first_publication = publications_.size();
  for (int node = 0; node < simulation_.node_count(); ++node) subscribe(node, channel);
  simulation_.run_for(kDeliveryTime);
  for (int node = 0; node < simulation_.node_count(); ++node) publish(node, channel, 1, false);
  settle();
  return std::ranges::all_of(subscribers_.begin() + static_cast<std::ptrdiff_t>(first_subscriber),
                             subscribers_.end(), [&](const Subscriber& each) {
                               return each.received.size() ==
                                      publications_.size() - first_publication;
                             });
}

void PubSubClients::check_end() {
  if (!std::exchange(is_active_, false)) return;
  settle();
  // A node may be suspected for some time after the faults.
  for (int round = 1; simulation_.all_ready(); ++round) {
    if (does_every_node_reach_all("healed" + std::to_string(round))) break;
    if (round == kHealedRoundCountMax) {
      report("in a healed cluster, messages do not reach the subscribers of all nodes");
      break;
    }
    simulation_.run_for(kHealedRoundPause);
  }
  check_deliveries();
  for (RedisConnection& connection : connections_) connection.close();
}

}  // namespace dynakv::frontend_sim
