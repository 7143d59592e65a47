#include "node/perf/options.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <functional>
#include <map>

#include "base/uri.h"

namespace warren::perf {

const char* const kUsage =
    "usage: warren perf [options]\n"
    "  -h, --uri URI            amqp://user:password@host:port/vhost (default amqp://guest:guest@127.0.0.1)\n"
    "                           or amqps://... for TLS, on port 5671 unless another is given\n"
    "      --cacert FILE        the CA that signed the broker's certificate (default: those of the system)\n"
    "  -x, --producers N        publishing connections (1)      -y, --consumers N   consuming ones (1)\n"
    "      --producer-hosts H,H the hosts to which producers connect in turn; also --consumer-hosts (that of the URI)\n"
    "  -u, --queue NAME         queue, or stem of several (perf)    --queues N      how many (1)\n"
    "  -s, --size BYTES         body size (16; from 16 on order, loss and duplicates are checked)\n"
    "      --random PERCENT     so much of each body does not compress (0)\n"
    "  -e, --exchange NAME      exchange to publish to          -t, --type TYPE     its type (direct)\n"
    "  -k, --routing-key KEY    (the queue's name)                  --queue-type T  classic, quorum, stream\n"
    "      --fanout N           one fanout exchange to N queues     --topic N       N topic bindings\n"
    "      --stream-offset O    where consumers of a stream begin: first, last, next, 1h\n"
    "      --durable            durable queues                  -f, --persistent    delivery mode 2\n"
    "  -a, --autoack            no acknowledgements             -A, --ack-every N   multiple acks (1)\n"
    "  -q, --qos N              prefetch (0 = none)             -c, --confirm N     window of N (0 = off)\n"
    "  -r, --rate R             messages/s of each producer     -z, --time S        seconds (10)\n"
    "  -C, --messages N         per producer instead of a time      --drain         publish all, then consume\n"
    "      --keep               leave queues behind                 --json FILE     result as JSON\n"
    "      --wait S             seconds for what is still on its way at the end (10)\n"
    "      --quiet              no progress line\n"
    "With mqtt://user:password@host:port or mqtts://..., the clients speak MQTT 3.1.1:\n"
    "      --mqtt-qos N         0, 1 or 2 (0)                       --durable       persistent sessions\n"
    "      --queues N           topics; each subscriber gets every message of its topic\n"
    "  -c, --confirm N          window of unacknowledged or undelivered messages (100)\n"
    "  -h, -x, -y, -u, -s, -r, -z, -C, --random, --cacert, --keep, --json, --wait and --quiet apply as above.\n"
    "With amqp10:// or amqps10://, they speak AMQP 1.0, and with rabbitmq-stream:// or rabbitmq-stream+tls:// the\n"
    "stream protocol. Both use one queue, and each reader of a stream gets every message:\n"
    "  -c, --confirm N          window of unconfirmed messages (1000)\n"
    "  -q, --qos N              credit of a consumer: messages (1000), or chunks of a stream (50)\n"
    "      --batch N            messages in each Publish frame of the stream protocol (100)\n"
    "  -x 0 -C N                reads the N messages that a run with -y 0 --keep has left\n"
    "  -h, -x, -y, -u, -s, -r, -z, -C, --random, --cacert, --keep, --json, --wait and --quiet apply as above,\n"
    "  and with AMQP 1.0 also --durable, -f, -a and --queue-type classic or quorum.\n";

namespace {

Result<void> set_uri(Options& o, const std::string& text) {
  const Error wrong = make_error(Errc::invalid_argument, "'" + text + "' is no amqp:// URI, nor one with amqps://, mqtt:// or mqtts://, "
                                                         "amqp10://, amqps10://, rabbitmq-stream:// or rabbitmq-stream+tls://");
  const auto uri = split_uri(text);
  if (!uri || uri->unclosed_bracket) return wrong;
  o.mqtt = uri->scheme == "mqtt" || uri->scheme == "mqtts";
  o.amqp10 = uri->scheme == "amqp10" || uri->scheme == "amqps10";
  o.stream = uri->scheme == "rabbitmq-stream" || uri->scheme == "rabbitmq-stream+tls";
  if (!o.mqtt && !o.amqp10 && !o.stream && uri->scheme != "amqp" && uri->scheme != "amqps") return wrong;
  const auto host = percent_decode(uri->host), vhost = percent_decode(uri->path.value_or(""));
  const auto user = percent_decode(uri->user.value_or("")), password = percent_decode(uri->password.value_or(""));
  if (!host || !vhost || !user || !password) return wrong;
  o.tls = uri->scheme.starts_with("amqps") || uri->scheme == "mqtts" || uri->scheme.ends_with("+tls");
  o.port = o.mqtt ? (o.tls ? 8883 : 1883) : o.stream ? (o.tls ? 5551 : 5552) : (o.tls ? 5671 : 5672);
  if (!uri->port.empty()) {
    const char* end = uri->port.data() + uri->port.size();
    const auto read = std::from_chars(uri->port.data(), end, o.port);
    if (read.ec != std::errc{} || read.ptr != end) return wrong;
  }
  if (!host->empty()) o.host = *host;
  if (uri->user) {
    o.user = *user;
    o.password = *password;
  }
  if (!vhost->empty()) o.vhost = *vhost;
  return {};
}

template <class T>
Result<void> set_number(T& to, const std::string& text) {
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  if (end == text.c_str() || *end != '\0' || value < 0)
    return make_error(Errc::invalid_argument, "'" + text + "' is not a number of at least 0");
  to = static_cast<T>(value);
  return {};
}

Result<void> set_hosts(std::vector<std::string>& hosts, const std::string& text) {
  hosts.clear();
  for (std::size_t at = 0; at <= text.size(); at += hosts.back().size() + 1)
    if (hosts.emplace_back(text.substr(at, text.find(',', at) - at)).empty())
      return make_error(Errc::invalid_argument, "'" + text + "' is no list of hosts");
  return {};
}

/// Refuses the options that mean nothing in the URI's protocol, and fills in the defaults of MQTT.
Result<void> fit_protocol(Options& o) {
  const auto refused = [](const char* why) { return make_error(Errc::invalid_argument, why); };
  if ((o.mqtt || o.amqp10 || o.stream) && !(o.producer_hosts.empty() && o.consumer_hosts.empty()))
    return refused("--producer-hosts and --consumer-hosts need an amqp:// or amqps:// URI");
  if (!o.mqtt) return o.mqtt_qos == 0 ? Result<void>() : refused("--mqtt-qos needs an mqtt:// URI");
  if (!o.exchange.empty() || o.exchange_type != "direct" || !o.routing_key.empty() || o.fanout > 0 ||
      o.topic_bindings > 0 || !o.queue_type.empty() || !o.stream_offset.empty() ||
      o.persistent || o.auto_ack || o.prefetch > 0 || o.ack_every != 1 || o.drain)
    return refused("an option for AMQP cannot be used with MQTT");
  if (o.mqtt_qos > 2) return refused("--mqtt-qos is 0, 1 or 2");
  if (o.size_bytes < 16 || o.size_bytes > 250'000'000) return refused("with MQTT, -s is from 16 to 250000000");
  if (o.confirm_window > 65'535) return refused("with MQTT, -c is at most 65535");
  if (o.confirm_window == 0) o.confirm_window = 100;
  return {};
}

/// The same for AMQP 1.0 and the stream protocol.
Result<void> fit_links(Options& o) {
  const auto refused = [](const char* why) { return make_error(Errc::invalid_argument, why); };
  if (o.batch != 0 && !o.stream) return refused("--batch needs a rabbitmq-stream:// URI");
  if (!o.amqp10 && !o.stream) return {};
  if (!o.exchange.empty() || o.exchange_type != "direct" || !o.routing_key.empty() || o.fanout > 0 ||
      o.topic_bindings > 0 || !o.stream_offset.empty() || o.ack_every != 1 || o.drain ||
      o.queues != 1 || o.queue_type == "stream" ||
      (o.stream && (o.durable || o.persistent || o.auto_ack || !o.queue_type.empty())))
    return refused("one of the options cannot be used with the protocol of this URI");
  if (o.size_bytes < 16 || o.size_bytes > 250'000'000) return refused("with this protocol, -s is from 16 to 250000000");
  if (o.queue.size() > 255) return refused("the name of a queue has at most 255 bytes");
  if (o.producers == 0 && o.messages == 0) return refused("without producers, -C says how many messages to read");
  if (o.confirm_window > 10'000'000 || o.prefetch > 32'767) return refused("-c is at most 10000000, and -q 32767");
  if (o.batch == 0) o.batch = o.stream ? 100 : 1;
  if (o.confirm_window == 0) o.confirm_window = std::max(1000, o.batch);
  if (o.prefetch == 0) o.prefetch = o.stream ? 50 : 1000;
  if (o.batch > o.confirm_window) return refused("-c is at least as large as --batch, which is 100 by default");
  if (static_cast<std::size_t>(o.batch) * o.size_bytes > 250'000'000) return refused("a batch has at most 250 MB");
  return {};
}

}  // namespace

Result<Options> parse_options(const std::vector<std::string>& args) {
  Options o;
  using WithValue = std::function<Result<void>(const std::string&)>;
  const auto number = [](auto& to) -> WithValue {
    return [&to](const std::string& text) { return set_number(to, text); };
  };
  const auto text = [](std::string& to) -> WithValue {
    return [&to](const std::string& value) -> Result<void> {
      to = value;
      return {};
    };
  };
  std::map<std::string, WithValue> valued{
      {"-h", [&o](const std::string& v) { return set_uri(o, v); }},
      {"--producer-hosts", [&o](const std::string& v) { return set_hosts(o.producer_hosts, v); }},
      {"--consumer-hosts", [&o](const std::string& v) { return set_hosts(o.consumer_hosts, v); }},
      {"-x", number(o.producers)}, {"-y", number(o.consumers)}, {"-u", text(o.queue)},
      {"--queues", number(o.queues)}, {"-s", number(o.size_bytes)}, {"--random", number(o.random_percent)}, {"-e", text(o.exchange)},
      {"-t", text(o.exchange_type)}, {"-k", text(o.routing_key)},
      {"--queue-type", text(o.queue_type)}, {"--stream-offset", text(o.stream_offset)}, {"--fanout", number(o.fanout)},
      {"--topic", number(o.topic_bindings)}, {"-A", number(o.ack_every)}, {"-q", number(o.prefetch)},
      {"-c", number(o.confirm_window)}, {"-r", number(o.rate)}, {"-z", number(o.seconds)},
      {"-C", number(o.messages)}, {"--json", text(o.json)}, {"--cacert", text(o.ca_file)},
      {"--wait", number(o.drain_wait)}, {"--mqtt-qos", number(o.mqtt_qos)}, {"--batch", number(o.batch)}};
  const std::map<std::string, std::string> longs{
      {"--uri", "-h"}, {"--producers", "-x"}, {"--consumers", "-y"}, {"--queue", "-u"},
      {"--size", "-s"}, {"--exchange", "-e"}, {"--type", "-t"}, {"--routing-key", "-k"},
      {"--ack-every", "-A"}, {"--qos", "-q"}, {"--confirm", "-c"}, {"--rate", "-r"},
      {"--time", "-z"}, {"--messages", "-C"}};
  const std::map<std::string, bool*> flags{
      {"-a", &o.auto_ack}, {"--autoack", &o.auto_ack}, {"--durable", &o.durable},
      {"-f", &o.persistent}, {"--persistent", &o.persistent}, {"--drain", &o.drain},
      {"--keep", &o.keep}, {"--quiet", &o.quiet}};
  for (std::size_t i = 0; i < args.size(); ++i) {
    std::string name = args[i];
    if (auto flag = flags.find(name); flag != flags.end()) {
      *flag->second = true;
      continue;
    }
    if (auto full = longs.find(name); full != longs.end()) name = full->second;
    auto option = valued.find(name);
    if (option == valued.end())
      return make_error(Errc::invalid_argument, "unknown option '" + args[i] + "'");
    if (i + 1 == args.size())
      return make_error(Errc::invalid_argument, "option '" + args[i] + "' needs a value");
    if (auto set = option->second(args[++i]); !set)
      return make_error(Errc::invalid_argument, args[i - 1] + ": " + set.error().text);
  }
  if (o.queues < 1 || o.ack_every < 1) return make_error(Errc::invalid_argument, "--queues and -A are at least 1");
  if (!o.ca_file.empty() && !o.tls) return make_error(Errc::invalid_argument, "--cacert needs an amqps:// URI");
  if (o.random_percent > 100) return make_error(Errc::invalid_argument, "--random is at most 100");
  if (auto fits = fit_protocol(o); !fits) return fits.error();
  if (auto fits = fit_links(o); !fits) return fits.error();
  o.prefetch = std::min(o.prefetch, 65'535);
  if (o.drain && o.queue_type == "stream" && o.stream_offset.empty()) o.stream_offset = "first";
  if (o.fanout > 0 && o.exchange.empty()) o.exchange = "perf.fanout", o.exchange_type = "fanout";
  if (o.topic_bindings > 0 && o.exchange.empty()) o.exchange = "perf.topic", o.exchange_type = "topic";
  if (o.fanout > 0) o.queues = o.fanout, o.consumers = o.consumers == 1 ? o.fanout : o.consumers;
  return o;
}

}  // namespace warren::perf
