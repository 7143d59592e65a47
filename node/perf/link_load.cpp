#include "node/perf/link_load.h"

#include <poll.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/perf/amqp10_link.h"
#include "node/perf/stream_link.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::perf {
namespace {

class LinkLoad {
 public:
  explicit LinkLoad(const Options& options) : o_(options) {
    constexpr std::uint64_t kHeader = 0x70, kData = 0x75;
    amqp10::Writer w(message_);
    if (o_.persistent) {
      const auto header = w.described(kHeader).begin_list();
      w.boolean(true).end_fields(header);
    }
    w.described(kData).binary(std::string(o_.size_bytes, 'x'));
  }

  Totals run(const std::function<void(const Totals&)>& progress) {
    if (const auto ready = connect(); !ready)
      totals_.failure = ready.error().text;
    else
      work(progress);
    over_ = true;
    if (totals_.failure.empty())
      for (Party& party : parties_) party.link->close();
    parties_.clear();
    if (declared_ && !o_.keep)
      if (const auto gone = o_.stream ? delete_stream(o_) : delete_amqp10_queue(o_);
          !gone && totals_.failure.empty())
        totals_.failure = gone.error().text;
    return std::move(totals_);
  }

 private:
  // A body begins with 8 bytes for the producer and the sequence number, and 8 for the time.
  static constexpr int kSequenceWidth = 40;
  static constexpr std::uint64_t kSequenceEnd = 1ULL << 36, kOneSecondNs = 1'000'000'000;
  static constexpr std::size_t kLinkUnsentMax = 1 << 20;

  /// A producer or a consumer.
  struct Party final : LinkEvents {
    Party(LinkLoad& owner, std::uint64_t place) : load(owner), number(place) {}
    void on_confirm(std::uint64_t sequence, bool accepted) override {
      load.on_confirm(*this, sequence, accepted);
    }
    void on_message(std::string_view message) override { load.on_message(*this, message); }

    LinkLoad& load;
    std::uint64_t number;
    std::unique_ptr<Link> link;
    std::uint64_t sent{0}, answered{0};
    std::vector<std::uint64_t> sent_ns;           // a ring as long as the window
    std::map<std::uint64_t, std::uint64_t> next;  // the sequence number, by producer
  };

  bool produces(const Party& party) const { return std::cmp_less(party.number, o_.producers); }

  Result<void> connect() {
    if (auto made = o_.stream ? create_stream(o_) : declare_amqp10_queue(o_); !made) return made;
    declared_ = true;
    for (int i = 0; i < o_.producers + o_.consumers; ++i) {
      Party& party = parties_.emplace_back(*this, parties_.size());
      auto link = (o_.stream ? open_stream_link : open_amqp10_link)(o_, party, produces(party));
      if (!link) return link.error();
      party.link = std::move(*link);
      if (produces(party)) party.sent_ns.resize(static_cast<std::size_t>(o_.confirm_window));
    }
    started_ = heard_ = now_ns();
    for (Party& party : parties_)
      if (!produces(party)) party.link->start_reading();
    return {};
  }

  std::uint64_t left_to_send(const Party& producer, std::uint64_t now) const {
    if (o_.messages != 0) return o_.messages - producer.sent;
    return static_cast<double>(now - started_) < o_.seconds * 1e9 ? UINT64_MAX : 0;
  }

  /// Sends one batch if the window has room for all of it. Returns false if it has not.
  bool publish(Party& producer, std::uint64_t now) {
    const std::uint64_t window = producer.sent_ns.size();
    std::uint64_t count =
        std::min(static_cast<std::uint64_t>(o_.batch), left_to_send(producer, now));
    if (window - (producer.sent - producer.answered) < count ||
        producer.link->unsent() > kLinkUnsentMax)
      return false;
    count = std::min(count, producer.link->credit());
    const auto due = [&](std::uint64_t sequence) {
      if (o_.rate <= 0) return now;
      return started_ + static_cast<std::uint64_t>(static_cast<double>(sequence) * 1e9 / o_.rate);
    };
    if (count == 0 || due(producer.sent + count - 1) > now) return false;
    batch_.clear();
    for (std::uint64_t i = 0; i < count; ++i, ++producer.sent) {
      batch_ += message_;
      char* body = batch_.data() + batch_.size() - o_.size_bytes;
      random_.fill(body, o_.size_bytes, o_.random_percent);
      store_be(body, producer.number << kSequenceWidth | producer.sent);
      store_be(body + 8, producer.sent_ns[producer.sent % window] = due(producer.sent));
    }
    producer.link->publish(batch_, message_.size());
    totals_.published += count;
    return true;
  }

  void on_confirm(Party& producer, std::uint64_t sequence, bool accepted) {
    if (sequence >= producer.sent || producer.answered == producer.sent) {
      totals_.failure = "the broker confirmed a message that was not sent";
      return;
    }
    ++producer.answered;
    ++(accepted ? totals_.confirmed : totals_.rejected);
    const std::uint64_t sent_ns = producer.sent_ns[sequence % producer.sent_ns.size()];
    totals_.confirm_latency.add(heard_ - std::min(heard_, sent_ns));
    totals_.publish_seconds = static_cast<double>(heard_ - started_) / 1e9;
  }

  /// The data section is the last one, so the body is the end of the message.
  void on_message(Party& consumer, std::string_view message) {
    if (over_) return;
    const char* body = message.data() + message.size() - std::min(message.size(), o_.size_bytes);
    const auto stamp = message.size() > o_.size_bytes ? load_be<std::uint64_t>(body) : UINT64_MAX;
    const std::uint64_t from = stamp >> kSequenceWidth,
                        sequence = stamp & ((1ULL << kSequenceWidth) - 1);
    const std::uint64_t end = o_.producers == 0 ? std::min(o_.messages, kSequenceEnd)
                              : std::cmp_less(from, o_.producers) ? parties_[from].sent
                                                                  : 0;
    if (sequence >= end) {
      totals_.failure = "a consumer received a message that does not belong to this run";
      return;
    }
    ++totals_.received;
    totals_.receive_seconds = static_cast<double>(heard_ - started_) / 1e9;
    if (o_.producers > 0)
      totals_.deliver_latency.add(heard_ - std::min(heard_, load_be<std::uint64_t>(body + 8)));
    if (!seen_[{o_.stream ? consumer.number : 0, from}].add(sequence)) {
      ++totals_.duplicates;
      return;
    }
    std::uint64_t& next = consumer.next[from];
    totals_.misordered += sequence < next ? 1 : 0;
    next = std::max(next, sequence + 1);
  }

  std::uint64_t missing() const {
    const auto readers =
        static_cast<std::uint64_t>(o_.stream ? o_.consumers : std::min(o_.consumers, 1));
    const std::uint64_t expected = readers * (o_.producers == 0 ? o_.messages : totals_.confirmed);
    return expected - std::min(expected, totals_.received - totals_.duplicates);
  }

  void step(int timeout_ms) {
    wanted_.clear();
    for (Party& party : parties_) {
      party.link->flush();
      const auto events = static_cast<short>(party.link->unsent() > 0 ? POLLIN | POLLOUT : POLLIN);
      wanted_.push_back({party.link->fd(), events, 0});
    }
    ::poll(wanted_.data(), wanted_.size(), timeout_ms);
    for (Party& party : parties_) {
      if ((wanted_[party.number].revents & ~POLLOUT) != 0) {
        heard_ = now_ns();
        party.link->receive();
      }
      if (totals_.failure.empty()) totals_.failure = party.link->failure();
    }
  }

  void work(const std::function<void(const Totals&)>& progress) {
    const auto answers = [this] { return totals_.confirmed + totals_.rejected; };
    std::uint64_t last_count = 0, moved_at = started_;
    for (std::uint64_t next_report = started_ + kOneSecondNs; totals_.failure.empty();) {
      const std::uint64_t now = now_ns();
      if (now >= next_report) {
        next_report += kOneSecondNs;
        progress(totals_);
        for (Party& party : parties_) party.link->tick();
      }
      bool more = false;
      for (Party& party : parties_) {
        if (!produces(party)) continue;
        while (publish(party, now) && party.link->failure().empty()) continue;
        more = more || left_to_send(party, now) > 0;
      }
      const bool waits = answers() < totals_.published || missing() > 0;
      if (!more && !waits) break;
      const std::uint64_t count = totals_.published + answers() + totals_.received;
      if (std::exchange(last_count, count) != count || (!waits && o_.rate > 0)) moved_at = now;
      if (static_cast<double>(now - moved_at) > o_.drain_wait * 1e9) {
        if (more || answers() < totals_.published)
          totals_.failure = "the broker did not take and confirm every message";
        break;
      }
      step(o_.rate > 0 ? 1 : 20);
    }
    if (totals_.failure.empty()) totals_.lost = missing();
  }

  const Options& o_;
  std::string message_, batch_;
  RandomBytes random_;
  std::deque<Party> parties_;  // the producers come first
  std::vector<pollfd> wanted_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Seen> seen_;  // by reader and producer
  Totals totals_;
  std::uint64_t started_{0}, heard_{0};
  bool declared_{false}, over_{false};
};

}  // namespace

Totals run_link_load(const Options& options, const std::function<void(const Totals&)>& progress) {
  return LinkLoad(options).run(progress);
}

}  // namespace warren::perf
