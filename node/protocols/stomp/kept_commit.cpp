#include "node/protocols/stomp/kept_commit.h"

namespace warren::stomp {

KeptCommit::KeptCommit(broker::Caller& caller, broker::Subscriptions& deliveries,
                       broker::MessageWriter& writer)
    : deliveries_(deliveries),
      writer_(writer),
      commit_({caller, deliveries, writer, [](broker::MessageView) {},
               [&caller] { caller.connection()->touch(); }}) {}

void KeptCommit::begin() {
  is_keeping_ = true;
  writer_.flush();
  writer_.set_unconfirmed(false);
  deliveries_.set_transactional(true);
}

void KeptCommit::commit(Done done) {
  is_keeping_ = false;
  deliveries_.set_transactional(false);
  commit_.start(std::exchange(messages_, {}), std::move(done));
}

}  // namespace warren::stomp
