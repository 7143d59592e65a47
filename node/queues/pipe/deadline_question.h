#pragma once
// A purge or a conditional deletion on its way to a peer. The peer returns it if it comes late, and
// it is then repeated while its caller waits, or if only a wrong clock has made it look late.
// Pure. Owner: the ClientSide's table of requests.

#include <utility>

#include "node/queues/pipe/client_side.h"

namespace warren::broker::pipe {

class DeadlineQuestion {
 public:
  DeadlineQuestion(ClientSide& side, metadata::QueueUid uid, Question question,
                   PendingRequest request)
      : side_(side), uid_(uid), question_(question), request_(std::move(request)) {}

  void send(ClientSide::Answer done) const;

 private:
  ClientSide& side_;
  metadata::QueueUid uid_;
  Question question_;
  PendingRequest request_;
  Validity validity_;
};

}  // namespace warren::broker::pipe
