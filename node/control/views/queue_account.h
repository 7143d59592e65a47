#pragma once
// The age, the fate and the progress of a queue's messages, as listings show them.

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "node/queues/queue/queue_api.h"

namespace warren::server {

/// Says why the queue is stuck, and what to do about it; "" if it is not stuck.
std::string stall_text(const metadata::QueueDef& queue, const broker::QueueStats& stats);

/// The lines of `explain queue` about repetitions.
std::vector<std::string> deduplication_notes(const broker::MessageAccount& account);

/// Adds the columns of docs/repair/message-accounting.md to a row of list_queues.
void put_queue_account(boost::json::object& row, const metadata::QueueDef& queue,
                       const broker::QueueStats& stats, Millis wall_ms);

}  // namespace warren::server
