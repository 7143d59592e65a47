#pragma once
// The memory of listings, answers and request bodies. The tools are also served while the app is
// stopped, so the runtime owns this account, and the app gives it its share.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/memory/memory_account.h"

namespace warren::server {

/// Owner: the loop's thread; the account may be used on any thread.
struct ListingMemory {
  std::shared_ptr<MemoryAccount> account{std::make_shared<MemoryAccount>()};
  /// For each list of the whole cluster, the memory that the rows of the other nodes took lately.
  std::map<std::string, std::uint64_t, std::less<>> gathered_bytes;
  struct KeptSurvey {
    Millis steady_ms{0};
    boost::json::object answer;
  };
  /// A few recent surveys of very many queues, by method and arguments, for the verdict.
  std::map<std::string, KeptSurvey> kept_surveys;
};

}  // namespace warren::server
