#pragma once
// The ids of messages, and the base of the calls that work on the messages of a queue at its
// leader.

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <charconv>
#include <chrono>

#include "node/control/admin.h"
#include "node/control/messages/work_shell.h"

namespace warren::server {

/// A message's id for clients. It includes the queue's uid, so it is not valid for a later queue of
/// the same name.
inline std::string id_of(metadata::QueueUid uid, broker::Position p) {
  return fmt::format("{}-{}", uid, p);
}

/// Parses an id into a position. Returns 0 for an id of another queue, and nothing for a malformed
/// id.
inline std::optional<broker::Position> position_of(std::string_view id, metadata::QueueUid uid) {
  const auto cut = id.find('-');
  std::uint64_t of = 0, p = 0;
  const auto whole = [](std::string_view text, std::uint64_t& out) {
    const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), out);
    return ec == std::errc{} && end == text.data() + text.size();
  };
  if (cut == std::string_view::npos || !whole(id.substr(0, cut), of) ||
      !whole(id.substr(cut + 1), p) || p == 0)
    return std::nullopt;
  return of == uid ? p : 0;
}

/// Runs the steps of a call between turns of the loop until the time is up.
class QueueWork : public WorkShell, public std::enable_shared_from_this<QueueWork> {
 public:
  /// The argument `within` can shorten the call.
  QueueWork(const AdminCall& call, metadata::QueueUid uid, const char* cause)
      : QueueWork(call, uid, cause, time_limit_of(call)) {}
  /// `most` is the longest time that the caller waits for the answer.
  QueueWork(const AdminCall& call, metadata::QueueUid uid, const char* cause, Millis most)
      : call_(call),
        uid_(uid),
        cause_(cause),
        until_(call.node.loop().steady_ms() + call.within(most) * 7 / 10) {}
  QueueWork(const QueueWork&) = delete;
  QueueWork& operator=(const QueueWork&) = delete;

  void go_on() override {
    call_.node.loop().background_tasks().add(cause_, [self = shared_from_this()] {
      if (!self->call_.app_runs()) self->on_queue_lost();
      if (self->call_.sink->closed() || !self->call_.goes_on()) return false;
      self->call_.node.loop().want_turn();
      const auto queue = self->call_.broker().queues().served(self->uid_);
      bool goes_on = false;
      const auto step = [&] { goes_on = self->step(*queue); };
      if (queue && !queue->has_failed() &&
          self->call_.broker().queues().faults().guard(self->uid_, step)) {
        if (goes_on) self->pause_ = kFirstPause;
        return goes_on;
      }
      self->on_queue_lost();
      if (queue)
        self->call_.sink->fail(Errc::unavailable, "a fault has taken the queue out of service");
      else
        self->call_.sink->fail(Errc::not_found, "the queue has been deleted or moved");
      return false;
    });
  }

 protected:
  /// Does a small part of the work. After it returns false, go_on() is called if there is more.
  virtual bool step(broker::ServedQueue& queue) = 0;
  /// Called when the work ends because this node has ceased to serve the queue.
  virtual void on_queue_lost() {}

  broker::Broker* running_broker() const override {
    return call_.app_runs() ? &call_.broker() : nullptr;
  }
  std::shared_ptr<const void> keep_alive() override { return shared_from_this(); }
  void defer(std::function<void()> work) override {
    boost::asio::post(call_.node.loop().io(), [self = shared_from_this(), work = std::move(work)] {
      if (self->call_.app_runs()) self->call_.node.loop().want_turn();
      work();
    });
  }
  bool time_is_over() const override { return call_.node.loop().steady_ms() >= until_; }
  /// Waits for a body to be read from disc. Most reads come from a cache, so the first pause is
  /// short.
  bool wait_for_it() override {
    const auto timer = std::make_shared<boost::asio::steady_timer>(call_.node.loop().io(), pause_);
    pause_ = std::min(2 * pause_, kLongestPause);
    timer->async_wait([timer, self = shared_from_this()](boost::system::error_code cancelled) {
      self->call_.node.loop().refresh();
      if (!cancelled) self->go_on();
    });
    return false;
  }

  const AdminCall call_;
  const metadata::QueueUid uid_;

 private:
  static constexpr std::chrono::microseconds kFirstPause{60}, kLongestPause{2'000};

  static Millis time_limit_of(const AdminCall& call) {
    constexpr Millis kShortestMs = 20;  // enough to read a body from the disc
    const Millis longest = call.node.settings().cluster.status_timeout_ms;
    return std::min(longest, std::max(kShortestMs, call.number("within", longest)));
  }

  const char* cause_;
  Millis until_{0};
  std::chrono::microseconds pause_{kFirstPause};
};

}  // namespace warren::server
