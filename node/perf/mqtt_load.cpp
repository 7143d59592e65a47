#include "node/perf/mqtt_load.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/perf/mqtt_client.h"

namespace warren::perf {
namespace {

constexpr std::uint64_t kSecondNs = 1'000'000'000;
constexpr int kSequenceBits =
    44;  // of the first 8 bytes of a payload; the rest names the publisher
constexpr std::size_t kUnsentMax = 1 << 20;

struct MqttPublisher {
  MqttClient client;
  std::string topic;
  std::uint64_t subscribers;  // of its topic
  std::uint64_t sent{0}, acknowledged{0}, delivered{0};
  std::deque<std::uint64_t> sent_ns{};  // of the unacknowledged messages
};

struct MqttSubscriber {
  struct Track {
    Seen seen;
    std::uint64_t next{0};
  };
  MqttClient client;
  std::map<std::uint64_t, Track> from{};  // by publisher
};

class MqttLoad {
 public:
  explicit MqttLoad(const Options& options)
      : o_(options), epoll_(epoll_create1(EPOLL_CLOEXEC)), payload_(options.size_bytes, 'x') {}
  ~MqttLoad() { ::close(epoll_); }
  MqttLoad(const MqttLoad&) = delete;
  MqttLoad& operator=(const MqttLoad&) = delete;

  Totals run(const std::function<void(const Totals&)>& progress) {
    if (const auto ready = connect(); !ready)
      totals_.failure = ready.error().text;
    else
      work(progress);
    leave();
    return std::move(totals_);
  }

 private:
  std::string client_id(const char* role, std::size_t number) const {
    return o_.queue + "-" + std::to_string(::getpid()) + role + std::to_string(number);
  }
  std::string topic(int number) const {
    return o_.queue + "/" + std::to_string(number % o_.queues);
  }

  void watch(MqttClient& client, std::uint64_t id) {
    client.socket().set_non_blocking();
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = id;
    epoll_ctl(epoll_, EPOLL_CTL_ADD, client.socket().fd(), &event);
  }

  Result<void> connect() {
    for (int i = 0; i < o_.consumers; ++i) {
      auto client = MqttClient::connect(o_, client_id("s", subscribers_.size()), !o_.durable);
      if (!client) return client.error();
      MqttClient& added = subscribers_.emplace_back(MqttSubscriber{std::move(*client)}).client;
      if (auto granted = added.subscribe(topic(i), o_.mqtt_qos); !granted) return granted;
      watch(added, (subscribers_.size() - 1) << 1 | 1);
    }
    for (int i = 0; i < o_.producers; ++i) {
      auto client = MqttClient::connect(o_, client_id("p", publishers_.size()), true);
      if (!client) return client.error();
      const int listeners =
          o_.consumers / o_.queues + (i % o_.queues < o_.consumers % o_.queues ? 1 : 0);
      watch(*client, publishers_.size() << 1);
      publishers_.push_back({std::move(*client), topic(i), static_cast<std::uint64_t>(listeners)});
    }
    return {};
  }

  /// A clean session ends the persistent one of the same client id.
  void leave() {
    const auto disconnect = [](MqttClient& client) {
      client.add_disconnect();
      client.flush();
    };
    const std::size_t sessions = o_.durable && !o_.keep ? subscribers_.size() : 0;
    for (auto& publisher : publishers_) disconnect(publisher.client);
    for (auto& subscriber : subscribers_) disconnect(subscriber.client);
    subscribers_.clear();
    for (std::size_t i = 0; i < sessions; ++i)
      if (auto client = MqttClient::connect(o_, client_id("s", i), true)) disconnect(*client);
  }

  bool has_more(const MqttPublisher& publisher, std::uint64_t now) const {
    return o_.messages != 0 ? publisher.sent < o_.messages : now < deadline_;
  }

  /// The window also covers undelivered messages, because a broker may drop QoS 0 that piles up.
  void publish(MqttPublisher& publisher, std::uint64_t number, std::uint64_t now) {
    const auto window = static_cast<std::uint64_t>(o_.confirm_window);
    std::uint64_t done = o_.mqtt_qos > 0 ? publisher.acknowledged : publisher.sent;
    if (publisher.subscribers != 0)
      done = std::min(done, publisher.delivered / publisher.subscribers);
    if (window - (publisher.sent - done) < (window + 3) / 4)
      return;  // batches keep the client cheap
    while (publisher.sent - done < window && has_more(publisher, now) &&
           publisher.client.unsent() < kUnsentMax) {
      const std::uint64_t due =
          o_.rate > 0 ? started_ + static_cast<std::uint64_t>(static_cast<double>(publisher.sent) *
                                                              1e9 / o_.rate)
                      : now;
      if (due > now) break;
      const auto id = static_cast<std::uint16_t>(publisher.sent % UINT16_MAX + 1);
      char* payload = publisher.client.add_publish(publisher.topic, o_.mqtt_qos, id, payload_);
      random_.fill(payload, payload_.size(), o_.random_percent);
      store_be(payload, number << kSequenceBits | publisher.sent++);
      store_be(payload + 8, due);
      if (o_.mqtt_qos > 0) publisher.sent_ns.push_back(due);
      ++totals_.published;
      expected_ += publisher.subscribers;
    }
    flush(publisher.client);
  }

  void flush(MqttClient& client) {
    if (!client.flush()) totals_.failure = "the broker closed a connection";
    if (client.unsent() != 0) unflushed_.insert(&client);
  }

  void on_answer(MqttPublisher& publisher, std::uint8_t type, std::string_view body) {
    if (body.size() < 2 || publisher.sent_ns.empty()) return;
    if (type == MqttClient::kPubrec)
      return publisher.client.add_acknowledgement(MqttClient::kPubrel,
                                                  load_be<std::uint16_t>(body.data()));
    if (type != (o_.mqtt_qos == 2 ? MqttClient::kPubcomp : MqttClient::kPuback)) return;
    totals_.confirm_latency.add(heard_ - std::min(heard_, publisher.sent_ns.front()));
    publisher.sent_ns.pop_front();
    ++publisher.acknowledged;
    ++totals_.confirmed;
  }

  void on_delivery(MqttSubscriber& subscriber, std::uint8_t first_byte, std::string_view body) {
    if (body.size() < 2) return;
    const auto front = load_be<std::uint16_t>(body.data());  // a packet id, or the topic's length
    if (first_byte == MqttClient::kPubrel)
      return subscriber.client.add_acknowledgement(MqttClient::kPubcomp, front);
    if ((first_byte & 0xF0) != MqttClient::kPublish) return;
    const int qos = first_byte >> 1 & 3;
    const std::size_t head = 2 + std::size_t{front} + (qos > 0 ? 2 : 0);
    const bool whole = body.size() == head + payload_.size();
    const auto stamp = whole ? load_be<std::uint64_t>(body.data() + head) : 0;
    const std::uint64_t number = stamp >> kSequenceBits,
                        sequence = stamp & ((1ULL << kSequenceBits) - 1);
    if (!whole || number >= publishers_.size() || sequence >= publishers_[number].sent) {
      totals_.failure = "a subscriber received a message that was not sent in this run";
      return;
    }
    if (qos > 0)
      subscriber.client.add_acknowledgement(qos == 1 ? MqttClient::kPuback : MqttClient::kPubrec,
                                            load_be<std::uint16_t>(body.data() + head - 2));
    const bool again = (first_byte & 0x08) != 0;
    ++totals_.received;
    totals_.redelivered += again ? 1 : 0;
    totals_.deliver_latency.add(heard_ -
                                std::min(heard_, load_be<std::uint64_t>(body.data() + head + 8)));
    totals_.receive_seconds = static_cast<double>(heard_ - started_) / 1e9;
    auto& track = subscriber.from[number];
    if (!track.seen.add(sequence)) {
      totals_.duplicates += again ? 0 : 1;
      return;
    }
    totals_.misordered += !again && sequence < track.next ? 1 : 0;
    track.next = std::max(track.next, sequence + 1);
    ++publishers_[number].delivered;
    ++distinct_;
  }

  void step(int timeout_ms) {
    std::array<epoll_event, 256> events;
    const int count =
        epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), timeout_ms);
    for (int i = 0; i < count; ++i) {
      const std::uint64_t id = events[static_cast<std::size_t>(i)].data.u64;
      const bool subscribes = (id & 1) != 0;
      MqttClient& client = subscribes ? subscribers_[id >> 1].client : publishers_[id >> 1].client;
      heard_ = now_ns();
      const bool open =
          client.receive(buffer_, [this, id](std::uint8_t first_byte, std::string_view body) {
            (id & 1) != 0 ? on_delivery(subscribers_[id >> 1], first_byte, body)
                          : on_answer(publishers_[id >> 1], first_byte, body);
          });
      if (!open) totals_.failure = "the broker closed a connection";
      flush(client);
    }
    for (MqttClient* client : std::exchange(unflushed_, {})) flush(*client);
  }

  void work(const std::function<void(const Totals&)>& progress) {
    started_ = heard_ = now_ns();
    deadline_ = started_ + static_cast<std::uint64_t>(o_.seconds * 1e9);
    const auto patience = static_cast<std::uint64_t>(o_.drain_wait * 1e9);
    for (std::uint64_t next_report = started_ + kSecondNs; totals_.failure.empty();) {
      const std::uint64_t now = now_ns(), published = totals_.published;
      if (now >= next_report) {
        next_report += kSecondNs;
        progress(totals_);
      }
      bool more = publishers_.empty() && now < deadline_;
      for (std::size_t i = 0; i < publishers_.size(); ++i) {
        if (!has_more(publishers_[i], now)) continue;
        more = true;
        publish(publishers_[i], i, now);
      }
      const bool sent = totals_.published != published;
      if (sent) totals_.publish_seconds = static_cast<double>(now_ns() - started_) / 1e9;
      const bool waits =
          distinct_ < expected_ || (o_.mqtt_qos > 0 && totals_.confirmed < totals_.published);
      if (sent || !waits) heard_ = now;
      if (!more && !waits && unflushed_.empty()) break;
      if (now - std::min(now, heard_) > patience) break;
      step(sent ? 0 : o_.rate > 0 || !unflushed_.empty() ? 1 : 20);
    }
    if (totals_.failure.empty() && o_.mqtt_qos > 0 && totals_.confirmed < totals_.published)
      totals_.failure = "the broker did not acknowledge every message";
    if (totals_.failure.empty()) totals_.lost = expected_ - std::min(expected_, distinct_);
  }

  const Options& o_;
  const int epoll_;
  const std::string payload_;
  RandomBytes random_;
  std::vector<char> buffer_ = std::vector<char>(256 << 10);
  std::deque<MqttPublisher> publishers_;
  std::deque<MqttSubscriber> subscribers_;
  std::set<MqttClient*> unflushed_;
  Totals totals_;
  std::uint64_t started_{0}, deadline_{0}, heard_{0};
  std::uint64_t expected_{0}, distinct_{0};  // deliveries
};

}  // namespace

Totals run_mqtt_load(const Options& options, const std::function<void(const Totals&)>& progress) {
  return MqttLoad(options).run(progress);
}

}  // namespace warren::perf
