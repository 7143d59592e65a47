#pragma once
// Answers with connections, channels or consumers, of which there may be very many.

#include <boost/json.hpp>

#include "node/http/server/call.h"

namespace warren::http {

/// Like Call::list, but the members send only the rows that can be on the requested page.
/// Requires: the argument `select` of the question covers exactly the rows that `shape` shows.
void list_selected(const CallRef& call, Call::Question question, Call::Shape shape,
                   Listing::Order order = Listing::Order::by_name);

/// Answers with `object`, whose `consumer_details` are made from these rows of list_consumers.
void answer_with_consumers(const CallRef& call, boost::json::object object,
                           boost::json::array consumers);

}  // namespace warren::http
