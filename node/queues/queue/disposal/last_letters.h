#pragma once
// Sends the dead letters that a deleted queue still owes. Pure. Owner: the queue's thread.

#include <cstdint>

namespace warren::broker {

class Dispatcher;

/// Carries out the waiting rejections and sends the waiting dead letters in one piece, whatever the
/// turn's budget says. Returns the number of those that cannot be sent now, such as those whose
/// bodies are only on disc. With the strategy at-least-once, none is sent.
/// Requires: the deletion is committed, and Queue::on_deleted() follows in this turn.
std::uint64_t send_last_letters(Dispatcher& queue);

}  // namespace warren::broker
