#pragma once
// The contents of the frames with which a connection begins: SASL and open.

#include <string>
#include <string_view>

#include "node/access/sasl.h"
#include "node/broker/client.h"
#include "node/protocols/amqp10/amqp10.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

/// Returns the protocol header of SASL and the frame that offers the mechanisms.
std::string sasl_greeting(const broker::Client& client, const broker::Amqp10Options& options);

/// Errors: those of access::parse_sasl.
Result<access::SaslClaim> sasl_claim(const broker::Client& client,
                                     const broker::Amqp10Options& options,
                                     std::string_view mechanism, std::string_view response);

/// Returns the server's open frame.
std::string open_frame(const broker::Broker& broker, const broker::Amqp10Options& options,
                       std::uint16_t channel_max);

std::string vhost_of(const Open& open, const broker::Amqp10Options& options);
/// Returns the properties that listings show.
FieldTable client_properties_of(const Open& open);

}  // namespace warren::amqp10
