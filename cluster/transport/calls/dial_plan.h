#pragma once
// The addresses and ports at which a dial looks for a node, and their order. Pure, and private to
// cluster/transport.

#include <cstdint>
#include <string>
#include <vector>

#include "base/net/address_book.h"
#include "base/net/endpoint.h"

namespace warren::transport {

struct DialCandidate {
  net::Endpoint at;
  /// The host's name leads to this address. Any other address may belong to a stranger by now.
  bool is_named{false};
};

struct DialFacts {
  net::AddressBook::Known known;
  bool is_answer_fresh{false};             ///< `known.answer` came during this dial
  std::string local_address;               ///< set if the node is registered on this host
  std::vector<std::uint16_t> told_ports;   ///< by the registry, the node or its neighbour
  std::vector<std::uint16_t> usual_ports;  ///< guesses
};

/// Lists all addresses for the most likely port, then all for the next one. Port 0 is skipped.
std::vector<DialCandidate> dial_candidates(const DialFacts& facts);

}  // namespace warren::transport
