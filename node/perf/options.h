#pragma once
// What a workload is made of, and its command line.

#include "base/result.h"

#include <cstdint>
#include <string>
#include <vector>

namespace warren::perf {

struct Options {
  std::string host{"127.0.0.1"};
  std::uint16_t port{5672};
  /// Producer i and consumer i connect to host i mod n of these; none = `host`.
  std::vector<std::string> producer_hosts, consumer_hosts;
  bool tls{false};
  bool mqtt{false};                   ///< the URI names MQTT; `queues` is then the number of topics
  int mqtt_qos{0};
  bool amqp10{false}, stream{false};  ///< the URI names AMQP 1.0, or the stream protocol
  int batch{0};                       ///< messages in a frame of the stream protocol
  std::string ca_file;                ///< "" = the CAs of the system
  std::string user{"guest"}, password{"guest"}, vhost{"/"};
  int producers{1}, consumers{1};
  int queues{1};                      ///< producer i and consumer i use queue i mod queues
  std::string queue{"perf"};
  std::string exchange, exchange_type{"direct"};  ///< "" = default exchange
  std::string routing_key;            ///< "" = the queue's name
  int fanout{0};                      ///< > 0: bind that many queues to a fanout exchange
  int topic_bindings{0};              ///< > 0: that many bindings on a topic exchange, random keys
  std::string queue_type;             ///< x-queue-type
  std::string stream_offset;          ///< x-stream-offset of consumers: first, last, next, 1h
  std::size_t size_bytes{16};
  int random_percent{0};              ///< of each body: bytes that no compression makes smaller
  bool durable{false}, persistent{false}, auto_ack{false};
  int confirm_window{0};              ///< 0 = no confirms
  int prefetch{0};
  int ack_every{1};
  double rate{0};                     ///< messages/s per producer, 0 = as fast as it goes
  double seconds{10};
  std::uint64_t messages{0};          ///< per producer; 0 = by time
  bool drain{false};                  ///< publish first, then consume
  bool keep{false};                   ///< leave queues and exchanges behind
  bool quiet{false};
  std::string json;                   ///< file for the result, "-" = standard output
  double drain_wait{10};              ///< seconds to wait for what is still on its way
};

/// Errors: invalid_argument with the word that is wrong.
Result<Options> parse_options(const std::vector<std::string>& args);
extern const char* const kUsage;

}  // namespace warren::perf
