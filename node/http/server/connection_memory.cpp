#include "node/http/server/connection_memory.h"

#include <algorithm>
#include <utility>

#include "node/http/server/connection.h"

namespace warren::http {

ConnectionMemory::ConnectionMemory(Service& service)
    : service_(service),
      body_(service.node.listings().account),
      answer_(service.node.listings().account) {}

bool ConnectionMemory::reserve_body(std::size_t bytes, std::size_t body_max) {
  constexpr std::size_t kParsedGrowth = 3;  // the text, its values, and what is made of them
  release_body();
  if (service_.bodies + bytes <= std::max(kBodiesMax, body_max) &&
      body_.set(bytes * kParsedGrowth)) {
    reserved_ = bytes;
    service_.bodies += bytes;
    return true;
  }
  body_.set(0);
  if (!std::exchange(service_.bodies_refused, true))
    service_.node.log().warning(
        LogArea::general,
        "HTTP: large requests are refused (503) while others have {} bytes under way",
        service_.node.listings().account->used());
  return false;
}

void ConnectionMemory::release_body() {
  if (reserved_ == 0) return;
  service_.bodies -= std::exchange(reserved_, 0);
  if (service_.bodies == 0) service_.bodies_refused = false;
  body_.set(0);
}

bool ConnectionMemory::count_answer(std::size_t bytes, bool compresses) {
  constexpr std::size_t kCompressorBytes = 264 << 10;
  return answer_.set(bytes + (compresses ? kCompressorBytes : 0));
}

bool ConnectionMemory::may_compress() const {
  return !service_.node.listings().account->is_short();
}

}  // namespace warren::http
