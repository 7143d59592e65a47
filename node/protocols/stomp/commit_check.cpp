#include "node/protocols/stomp/commit_check.h"

#include "node/protocols/stomp/destination.h"
#include "node/protocols/stomp/headers.h"

namespace warren::stomp {

void CommitCheck::begin(const std::list<Frame>& frames, std::size_t bytes, bool is_awaited) {
  first_ = next_ = frames.begin();
  attempt_ = {};
  bytes_ = bytes;
  is_awaited_ = is_awaited;
  is_atomic_ = frames.size() > 1;
  is_running_ = next_->command == "SEND" && (is_awaited_ || is_atomic_);
}

void CommitCheck::advance() {
  attempt_.answers = 0;
  is_running_ = (++next_)->command == "SEND" && (is_awaited_ || is_atomic_);
}

/// In an outage, messages that nobody awaits wait for their queues one by one, as others do.
void CommitCheck::check_without_waiting(std::string_view props) {
  is_atomic_ = !writer_.waits_for_bindings() && writer_.check_confirmable(props) &&
               !caller_.broker().env().lacks_majority() && writer_.has_only_replicated_targets();
}

/// The SEND itself reports any other fault, and an outage for which the COMMIT cannot wait at all.
void CommitCheck::step(const std::function<void()>& done) {
  const auto destination = destination_of(*next_, connection_.options().default_topic_exchange);
  const auto properties = properties_of(*next_);
  if (!destination || !properties) return advance(), done();
  const auto again = [this, done](broker::Attempt next) {
    attempt_ = next;
    done();
  };
  attempt_.kept_bytes = bytes_;
  writer_.set_unconfirmed(false);
  Result<void> ready =
      writer_.route(destination->exchange, destination->key, broker::IfUnroutable::drop);
  if (!is_awaited_) {
    if (ready) check_without_waiting(amqp::encode_properties(*properties));
    return advance(), done();
  }
  if (ready && writer_.needs_catch_up(attempt_, true)) return caller_.catch_up(attempt_, again);
  if (ready) {
    ready = writer_.check_confirmable(amqp::encode_properties(*properties));
    if (ready && !writer_.has_only_replicated_targets()) is_atomic_ = false;
    // The earlier destinations may fail during the wait.
    if (!ready && caller_.may_retry(ready.error(), attempt_)) next_ = first_;
  }
  if (!ready && caller_.may_retry(ready.error(), attempt_))
    return caller_.retry(ready.error(), attempt_, again);
  if (!ready && attempt_.outage_since)
    return connection_.refuse(refusal_of(final_error(caller_, ready.error(), attempt_)));
  advance();
  done();
}

}  // namespace warren::stomp
