#include "node/standby/link/read_chains.h"

#include "node/standby/link/read_ahead.h"

namespace warren::standby {
namespace {

/// The position from which a chain continues after this answer, or 0 if it ends.
std::uint64_t position_after(const Result<Body>& answer) {
  if (!answer || answer->bytes.size() > kOversizedSliceBytes) return 0;
  const json::array& rows = array_in(answer->fields, "queues");
  return rows.size() == 1 && rows[0].is_object() ? number_in(rows[0].get_object(), "next") : 0;
}

}  // namespace

void ReadChains::serve(const Body& request, Reply reply) {
  if (chains_.size() >= kChainsMax)
    std::erase_if(chains_, [](const auto& entry) { return entry.second.requests.empty(); });
  const metadata::QueueUid queue = number_in(request.fields, "uid");
  std::deque<Request>& requests = chains_[queue].requests;
  requests.push_back({number_in(request.fields, "from"), number_in(request.fields, "live_from"),
                      std::move(reply)});
  if (requests.size() == 1) begin_read(queue);
}

void ReadChains::begin_read(metadata::QueueUid queue) {
  Chain& chain = chains_.at(queue);
  Request& request = chain.requests.front();
  if (request.from == 0) request.from = chain.next;
  if (request.from == 0)
    return end_read(queue, make_error(Errc::unavailable, "there is no slice to continue from"));
  Body read;
  read.fields["queues"].emplace_array().emplace_back(json::object{{"uid", queue},
                                                                  {"from", request.from},
                                                                  {"live_from", request.live_from},
                                                                  {"max_bytes", kReadBytes}});
  reader_(read, [this, alive = std::weak_ptr(alive_), queue](Result<Body> answer) {
    if (!alive.expired()) end_read(queue, std::move(answer));
  });
}

void ReadChains::end_read(metadata::QueueUid queue, Result<Body> answer) {
  Chain& chain = chains_.at(queue);
  const Request request = std::move(chain.requests.front());
  chain.requests.pop_front();
  chain.next = position_after(answer);
  if (answer) answer->fields["from"] = request.from;
  request.reply(std::move(answer));
  if (!chain.requests.empty()) begin_read(queue);
}

}  // namespace warren::standby
