#include "node/federation/link.h"

#include <utility>

#include "node/federation/exchange_link.h"
#include "node/federation/queue_link.h"

namespace warren::federation {

std::unique_ptr<Link> make_link(LinkHost& host, Upstream upstream, Downstream downstream) {
  if (downstream.kind == Downstream::Kind::queue)
    return std::make_unique<QueueLink>(host, std::move(upstream), std::move(downstream));
  return std::make_unique<ExchangeLink>(host, std::move(upstream), std::move(downstream));
}

}  // namespace warren::federation
