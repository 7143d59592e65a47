#pragma once
// The hash functions with which RabbitMQ's hash exchanges choose a queue. They are those of Erlang,
// and their results must never change. Pure.

#include <cstdint>
#include <span>
#include <string_view>

namespace warren::amqp {
struct RawPair;
}

namespace warren::broker::routing::rabbitmq_hash {

/// The hash of a header or a property that the message does not have.
inline constexpr std::uint64_t kOfAbsent = 45'914'356;

/// Erlang's `phash2` of a binary.
std::uint64_t of_text(std::string_view text);
/// Erlang's `phash2` of the list of a message's routing keys.
std::uint64_t of_keys(std::string_view first, std::span<const std::string_view> others);
/// Arrays, tables and decimals get a stable hash that differs from RabbitMQ's.
std::uint64_t of_header(const amqp::RawPair& header);
/// Erlang's `phash2` of the pair of a header's type and value. Requires: the value is well-formed.
std::uint64_t of_typed_header(const amqp::RawPair& header);

/// Jump consistent hashing (Lamping and Veach) with the random numbers of Erlang's `exs1024`.
/// Requires: 0 < buckets < 2^53.
std::uint64_t bucket_of(std::uint64_t hash, std::uint64_t buckets);

}  // namespace warren::broker::routing::rabbitmq_hash
