#pragma once
// Answers a standby's `read_ahead` requests. The requests for one queue run in order, and one that
// names no position continues where the slice before it has ended. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "node/standby/link/site_env.h"

namespace warren::standby {

/// Owner: the responder. Conversation::kOpenMax bounds the requests that wait here.
class ReadChains {
 public:
  /// Answers an ordinary `read` request.
  using Reader = std::function<void(const Body& request, Reply reply)>;

  explicit ReadChains(Reader reader) : reader_(std::move(reader)) {}

  /// Errors: those of a read; unavailable, if there is no slice to continue from.
  void serve(const Body& request, Reply reply);

 private:
  /// At this number, the idle chains are forgotten. The standby then names their positions again.
  static constexpr std::size_t kChainsMax = 1024;

  struct Request {
    std::uint64_t from{0}, live_from{0};
    Reply reply;
  };
  struct Chain {
    std::uint64_t next{0};         ///< 0 = the chain cannot be continued
    std::deque<Request> requests;  ///< the first one is running
  };

  void begin_read(metadata::QueueUid queue);
  void end_read(metadata::QueueUid queue, Result<Body> answer);

  const Reader reader_;
  std::map<metadata::QueueUid, Chain> chains_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby
