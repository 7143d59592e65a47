#pragma once
// Fetches one whole message from the leader of its queue, without delivering it.

#include <functional>
#include <memory>
#include <string>

#include "node/http/server/call.h"
#include "node/message/message.h"

namespace warren::http {

/// A message as its queue stores it.
struct FetchedMessage {
  std::string record;
  AnswerCharge charge;

  broker::MessageView view() const { return broker::MessageView(record.data()); }
};
using FetchedMessageRef = std::shared_ptr<const FetchedMessage>;

/// Fetches the ready or unacknowledged message that the path names, if the user may read the queue.
/// Errors are answered here, and otherwise `then` answers.
void fetch_message(const CallRef& call, std::function<void(const FetchedMessageRef&)> then);

void download_message(const CallRef& call);

}  // namespace warren::http
