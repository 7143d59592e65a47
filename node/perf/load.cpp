#include "node/perf/load.h"

#include "base/field_table.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <set>

namespace warren::perf {

namespace {

std::string queue_name(const Options& o, int i) {
  return o.queues == 1 ? o.queue : o.queue + "-" + std::to_string(i);
}

std::string key_of(const Options& o, int i) {
  if (o.topic_bindings > 0) return "a.000000.z";
  return o.routing_key.empty() ? queue_name(o, i) : o.routing_key;
}

/// Declares what the workload needs.
Result<void> set_up(Client& client, const Options& o) {
  FieldTable arguments;
  if (!o.queue_type.empty()) arguments.set("x-queue-type", FieldValue(o.queue_type));
  const std::string table = arguments.encode();
  if (!o.exchange.empty()) {
    amqp::ExchangeDeclare declare;
    declare.exchange = o.exchange;
    declare.type = o.exchange_type;
    if (auto ok = client.call<amqp::ExchangeDeclareOk>(declare); !ok) return ok.error();
  }
  for (int i = 0; i < o.queues; ++i) {
    const std::string name = queue_name(o, i);
    amqp::QueueDeclare declare;
    declare.queue = name;
    declare.durable = o.durable;
    declare.arguments.pairs = table;
    if (auto ok = client.call<amqp::QueueDeclareOk>(declare); !ok) return ok.error();
    if (o.exchange.empty()) continue;
    const int bindings = std::max(1, o.topic_bindings);
    for (int b = 0; b < bindings; ++b) {
      std::array<char, 16> pattern{};
      std::snprintf(pattern.data(), pattern.size(), "a.%06d.*", b);
      const std::string key = o.topic_bindings > 0 ? pattern.data() : key_of(o, i);
      amqp::QueueBind bind;
      bind.queue = name;
      bind.exchange = o.exchange;
      bind.routing_key = key;
      if (auto ok = client.call<amqp::QueueBindOk>(bind); !ok) return ok.error();
    }
  }
  return {};
}

void tear_down(Client& client, const Options& o) {
  for (int i = 0; i < o.queues; ++i) {
    const std::string name = queue_name(o, i);
    amqp::QueueDelete drop;
    drop.queue = name;
    (void)client.call<amqp::QueueDeleteOk>(drop);
  }
  if (o.exchange.empty() || o.exchange.starts_with("amq.")) return;
  amqp::ExchangeDelete drop;
  drop.exchange = o.exchange;
  (void)client.call<amqp::ExchangeDeleteOk>(drop);
}

Options at_host(Options o, const std::vector<std::string>& hosts, int number) {
  if (!hosts.empty()) o.host = hosts[static_cast<std::size_t>(number) % hosts.size()];
  return o;
}

Result<Client> consuming_client(const Options& o, int number) {
  auto client = Client::connect(at_host(o, o.consumer_hosts, number), "perf consumer " + std::to_string(number));
  if (!client) return client.error();
  if (o.prefetch > 0) {
    amqp::BasicQos qos;
    qos.prefetch_count = static_cast<std::uint16_t>(o.prefetch);
    if (auto ok = client->call<amqp::BasicQosOk>(qos); !ok) return ok.error();
  }
  const std::string name = queue_name(o, number % o.queues);
  amqp::BasicConsume consume;
  consume.queue = name;
  consume.consumer_tag = "c";
  consume.no_ack = o.auto_ack;
  FieldTable arguments;
  if (!o.stream_offset.empty()) arguments.set("x-stream-offset", FieldValue(o.stream_offset));
  const std::string pairs = arguments.encode();
  consume.arguments.pairs = pairs;
  if (auto ok = client->call<amqp::BasicConsumeOk>(consume); !ok) return ok.error();
  client->set_non_blocking();
  return client;
}

/// The run itself. One object, so that its steps share their state.
class Load {
 public:
  Load(const Options& options, const std::function<void(const Totals&)>& progress)
      : o_(options), progress_(progress), epoll_(epoll_create1(EPOLL_CLOEXEC)) {}
  ~Load() { ::close(epoll_); }

  Totals run() {
    auto admin = Client::connect(o_, "perf");
    if (!admin) return failed(admin.error());
    if (auto ready = set_up(*admin, o_); !ready) return failed(ready.error());
    if (auto made = connect(); !made) return failed(made.error());
    work();
    verify(*admin);
    producers_.clear();
    consumers_.clear();
    if (!o_.keep && !is_admin_closed_) tear_down(*admin, o_);
    return std::move(totals_);
  }

 private:
  Totals failed(const Error& error) {
    totals_.failure = error.text;
    return std::move(totals_);
  }

  Result<void> connect() {
    if (!o_.drain)
      if (auto ok = connect_consumers(); !ok) return ok;
    for (int i = 0; i < o_.producers; ++i) {
      auto client = Client::connect(at_host(o_, o_.producer_hosts, i), "perf producer " + std::to_string(i));
      if (!client) return client.error();
      if (o_.confirm_window > 0)
        if (auto ok = client->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}); !ok) return ok.error();
      client->set_non_blocking();
      producers_.push_back(std::make_unique<Producer>(std::move(*client), o_, static_cast<std::uint32_t>(i),
                                                      key_of(o_, i % o_.queues)));
      watch(producers_.back()->client().fd(), static_cast<std::uint64_t>(i) << 1, EPOLLIN | EPOLLOUT | EPOLLET);
    }
    return {};
  }

  Result<void> connect_consumers() {
    for (int i = 0; i < o_.consumers; ++i) {
      auto client = consuming_client(o_, i);
      if (!client) return client.error();
      consumers_.push_back(std::make_unique<Consumer>(std::move(*client), o_, i % o_.queues));
      watch(consumers_.back()->client().fd(), (static_cast<std::uint64_t>(i) << 1) | 1, EPOLLIN);
    }
    return {};
  }

  void watch(int fd, std::uint64_t id, std::uint32_t events) {
    epoll_event event{};
    event.events = events;
    event.data.u64 = id;
    epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event);
  }

  bool producing() const {
    if (producers_.empty()) return now_ns() < deadline_;  // consuming only: for the given time
    return std::any_of(producers_.begin(), producers_.end(),
                       [&](const auto& p) { return !p->done(deadline_) || !p->idle(); });
  }

  bool is_stream() const { return o_.queue_type == "stream"; }

  /// The consumers of a queue are one reader, but each consumer of a stream is a reader of its own.
  void on_message(int reader, std::string_view body, bool redelivered) {
    ++totals_.received;
    last_receive_ = receive_time_;
    if (redelivered) ++totals_.redelivered;
    if (body.size() < 16) {
      distinct_ += o_.size_bytes < 16 ? 1 : 0;
      return;
    }
    const auto stamp = load_be<std::uint64_t>(body.data());
    const std::uint64_t now = receive_time_;
    const auto sent = load_be<std::uint64_t>(body.data() + 8);
    // The messages of an earlier run have the same sequence numbers.
    if (!producers_.empty() && (sent < started_ || sent > now)) return;
    totals_.deliver_latency.add(now - std::min(now, sent));
    const std::uint64_t seq = stamp & ((1ULL << 44) - 1);
    auto& track = seen_[{reader, stamp >> 44}];
    if (!track.seen.add(seq)) {
      if (!redelivered) ++totals_.duplicates;
      return;
    }
    ++distinct_;
    if (track.seen.count() == 1) track.first = seq;
    if (!redelivered && (is_stream() || o_.consumers <= o_.queues)) {
      if (seq < track.next) ++totals_.misordered;
      track.next = seq + 1;
    }
  }

  bool receive(std::size_t number) {
    Consumer& consumer = *consumers_[number];
    const int reader = is_stream() ? static_cast<int>(number) : consumer.queue();
    receive_time_ = now_ns();
    const auto take = [&](std::string_view body, bool again) { on_message(reader, body, again); };
    if (!consumer.receive(take, totals_.failure)) return broken();
    if (consumer.wants_write()) unflushed_.insert(&consumer);
    return true;
  }

  /// Takes the deliveries that were read together with consume-ok, which epoll does not announce.
  bool receive_buffered() {
    for (std::size_t number = 0; number < consumers_.size(); ++number)
      if (!receive(number)) return false;
    return true;
  }

  bool step(int timeout_ms) {
    // A consumer whose acknowledgements are unsent may get no further delivery that would wake it.
    std::erase_if(unflushed_, [](Consumer* c) { return !c->flush() || !c->wants_write(); });
    std::array<epoll_event, 256> events;
    const int n = epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), timeout_ms);
    for (int i = 0; i < n; ++i) {
      const std::uint64_t id = events[static_cast<std::size_t>(i)].data.u64;
      if ((id & 1) == 0) {
        Producer& producer = *producers_[id >> 1];
        if ((events[static_cast<std::size_t>(i)].events & EPOLLIN) != 0 && !producer.receive(totals_)) return broken();
      } else if (!receive(id >> 1)) {
        return false;
      }
    }
    return true;
  }

  bool broken() {
    if (totals_.failure.empty()) totals_.failure = "the broker closed a connection";
    return false;
  }

  /// How long epoll may sleep: not at all while a producer can go on, else until the next is due.
  int sleep_ms(std::uint64_t now) const {
    std::uint64_t soonest = now + 100'000'000;  // as long as nothing of our own is due
    for (const auto& p : producers_) {
      if (p->wants_write() || p->done(deadline_)) continue;
      if (o_.confirm_window > 0 && p->unconfirmed() >= static_cast<std::uint64_t>(o_.confirm_window)) continue;
      soonest = std::min(soonest, std::max(now, p->next_due()));
    }
    return static_cast<int>((soonest - now) / 1'000'000);
  }

  void work() {
    started_ = now_ns();
    deadline_ = started_ + static_cast<std::uint64_t>(o_.seconds * 1e9);
    std::uint64_t next_report = started_ + 1'000'000'000;
    bool running = receive_buffered();
    std::uint64_t published_at = 0;
    bool consuming_later = o_.drain;
    while (running) {
      const std::uint64_t now = now_ns();
      if (now >= next_report) {
        next_report += 1'000'000'000;
        progress_(totals_);
      }
      for (auto& p : producers_)
        if (!p->done(deadline_) || p->wants_write())
          if (!p->publish(now, deadline_, totals_)) running = broken();
      const bool busy = producing();
      if (!busy && totals_.publish_seconds == 0)
        totals_.publish_seconds = static_cast<double>(now_ns() - started_) / 1e9;
      if (!busy && consuming_later) {
        consuming_later = false;
        drain_started_ = now_ns();
        if (auto ok = connect_consumers(); !ok) {
          totals_.failure = ok.error().text;
          break;
        }
        running = running && receive_buffered();
      }
      if (!running || !step(busy ? sleep_ms(now) : distinct_ < expected() ? 20 : 0)) break;
      if (!busy) {
        if (distinct_ >= expected()) break;
        if (published_at == 0) published_at = now_ns();
        if (now_ns() - std::max(published_at, receive_time_) > static_cast<std::uint64_t>(o_.drain_wait * 1e9)) break;
      }
    }
    for (auto& c : consumers_) c->acknowledge_rest(), (void)c->flush();
    const std::uint64_t from = drain_started_ != 0 ? drain_started_ : started_;
    totals_.receive_seconds = last_receive_ > from ? static_cast<double>(last_receive_ - from) / 1e9 : 0;
  }

  /// Counts the deliveries that are due. A queue without a consumer keeps its messages.
  std::uint64_t expected() const {
    const int readers = is_stream() ? o_.consumers : std::min(o_.consumers, o_.queues);
    std::uint64_t sum = 0;
    for (int i = 0; i < o_.producers; ++i) {
      const Producer& producer = *producers_[static_cast<std::size_t>(i)];
      const int copies = o_.fanout > 0 || o_.topic_bindings > 0
                             ? readers
                             : readers / o_.queues + (i % o_.queues < readers % o_.queues ? 1 : 0);
      sum += (producer.published() - producer.rejected()) * static_cast<std::uint64_t>(copies);
    }
    return sum;
  }

  /// A missing message counts as lost only if the run was not cut short and the queues are empty.
  void verify(Client& admin) {
    if (!totals_.failure.empty() || distinct_ >= expected()) return;
    if (is_stream()) return verify_stream();
    for (int i = 0; i < std::min(o_.consumers, o_.queues); ++i) {
      const std::string name = queue_name(o_, i);
      amqp::QueueDeclare declare;
      declare.queue = name;
      declare.passive = true;
      const auto found = admin.call<amqp::QueueDeclareOk>(declare);
      if (found && found->message_count == 0) continue;
      totals_.failure = !found ? found.error().text
                               : "queue '" + name + "' still has " + std::to_string(found->message_count) +
                                     " messages, but delivered none within the time of --wait";
      is_admin_closed_ = !found;
      return;
    }
    totals_.lost = expected() - distinct_;
  }

  /// Only a gap is a loss. The ends may be missing because of the offset, retention or a short wait.
  void verify_stream() {
    std::uint64_t gaps = 0;
    for (const auto& [key, track] : seen_) {
      const std::uint64_t rejected = key.second < producers_.size() ? producers_[key.second]->rejected() : 0;
      gaps += track.next - std::min(track.next, track.first + track.seen.count() + rejected);
    }
    totals_.lost = gaps;
    if (gaps == 0)
      totals_.failure = std::to_string(expected() - distinct_) + " messages at the beginning or the end of the stream were not delivered";
  }

  struct Track {
    Seen seen;
    std::uint64_t first{0};
    std::uint64_t next{0};
  };
  const Options& o_;
  const std::function<void(const Totals&)>& progress_;
  int epoll_;
  Totals totals_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::unique_ptr<Consumer>> consumers_;
  std::set<Consumer*> unflushed_;
  std::map<std::pair<int, std::uint64_t>, Track> seen_;
  std::uint64_t distinct_{0};  // deliveries of this run's messages, without repetitions
  bool is_admin_closed_{false};
  std::uint64_t started_{0}, deadline_{0}, drain_started_{0}, last_receive_{0}, receive_time_{0};
};

}  // namespace

Totals run_load(const Options& options, const std::function<void(const Totals&)>& progress) {
  return Load(options, progress).run();
}

}  // namespace warren::perf
