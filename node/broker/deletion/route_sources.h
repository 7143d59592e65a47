#pragma once
// Finds the exchanges from which a message can reach a queue or another exchange.

#include <set>
#include <string>
#include <string_view>

namespace warren::broker {

class Broker;

using ExchangeNames = std::set<std::string, std::less<>>;

/// The exchanges whose bindings lead to the destination, directly or through other exchanges. An
/// exchange counts as leading to itself.
ExchangeNames exchanges_leading_to(const Broker& broker, const std::string& vhost,
                                   const std::string& destination, bool is_queue);
/// Whether the exchange or its alternate exchange is among the names.
bool enters_any_of(const Broker& broker, std::string_view vhost, std::string_view exchange,
                   const ExchangeNames& names);

}  // namespace warren::broker
