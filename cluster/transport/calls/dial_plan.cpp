#include "cluster/transport/calls/dial_plan.h"

#include <algorithm>

namespace warren::transport {

std::vector<DialCandidate> dial_candidates(const DialFacts& facts) {
  constexpr std::size_t kNamedAddressesMax = 16;
  const net::AddressBook::Known& known = facts.known;
  const auto is_named = [&known](const std::string& address) {
    return std::ranges::count(known.answer, address) != 0;
  };

  std::vector<std::string> addresses = known.answer;
  addresses.resize(std::min(addresses.size(), kNamedAddressesMax));
  std::vector<std::uint16_t> ports = facts.told_ports;
  if (known.called_from) {
    addresses.push_back(known.called_from->address);
    ports.push_back(known.called_from->port);
  }
  if (known.last_good) {
    // A fresh answer overrules the file, which may have been copied from another cluster's host.
    if (is_named(known.last_good->address))
      addresses.insert(addresses.begin(), known.last_good->address);
    else if (!facts.is_answer_fresh)
      addresses.push_back(known.last_good->address);
    ports.push_back(known.last_good->port);
  }
  if (!facts.local_address.empty() && !facts.is_answer_fresh)
    addresses.push_back(facts.local_address);
  ports.insert(ports.end(), facts.usual_ports.begin(), facts.usual_ports.end());

  std::vector<DialCandidate> candidates;
  for (const std::uint16_t port : ports) {
    for (const std::string& address : addresses) {
      const net::Endpoint at{address, port};
      if (port != 0 && std::ranges::count(candidates, at, &DialCandidate::at) == 0)
        candidates.push_back({at, is_named(address)});
    }
  }
  return candidates;
}

}  // namespace warren::transport
