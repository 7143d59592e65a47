#include "node/broker/alteration/new_term_waits.h"

#include <utility>

#include "node/broker/broker.h"

namespace warren::broker {

void NewTermWaits::add(metadata::QueueUid uid, std::uint64_t term, Done done) {
  waits_.push_back({uid, term, broker_.steady_ms() + kLimitMs, std::move(done)});
  broker_.env().want_turn();
}

void NewTermWaits::review() {
  if (waits_.empty()) return;
  for (Wait& wait : std::exchange(waits_, {})) {
    const bool is_in_effect = broker_.queues().term_of(wait.uid) != wait.term;
    if (is_in_effect || broker_.steady_ms() >= wait.until)
      wait.done(is_in_effect);
    else
      waits_.push_back(std::move(wait));
  }
}

}  // namespace warren::broker
