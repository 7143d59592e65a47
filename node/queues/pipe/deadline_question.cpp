#include "node/queues/pipe/deadline_question.h"

namespace warren::broker::pipe {

void DeadlineQuestion::send(ClientSide::Answer done) const {
  if (!side_.reachable()) return side_.ask(uid_, question_, std::move(done));
  auto answered = [next = *this, sent_at = side_.host_.pipe_now(), done = std::move(done)](
                      QueueError error, In& in, const BlockRef& block) mutable {
    if (error == QueueError::home_down) next.request_.note_unknown_outcome();
    if (error != QueueError::expired) return done(error, in, block);
    // A prompt return proves that the request was not late, and that this node's clock is behind.
    if (has_gone_after_delay(next.request_.requester(), next.side_.host_.pipe_now() - sent_at))
      return done(error, in, block);
    next.validity_.extend();
    next.send(done);
  };
  Out out = side_.write_question(Op::ask_until, uid_, question_, std::move(answered));
  out.num(static_cast<std::uint64_t>(side_.host_.pipe_wall_ms() + validity_.ms()));
  out.num(request_.id().sequence);
}

}  // namespace warren::broker::pipe
