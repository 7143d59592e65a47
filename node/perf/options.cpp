#include "node/perf/options.h"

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
    "  -h, -x, -y, -u, -s, -r, -z, -C, --cacert, --keep, --json, --wait and --quiet apply as above.\n";

namespace {

Result<void> set_uri(Options& o, const std::string& text) {
  const Error wrong = make_error(Errc::invalid_argument, "'" + text + "' is no amqp:// URI, nor one with amqps://, mqtt:// or mqtts://");
  const auto uri = split_uri(text);
  if (!uri || uri->unclosed_bracket) return wrong;
  o.mqtt = uri->scheme == "mqtt" || uri->scheme == "mqtts";
  if (!o.mqtt && uri->scheme != "amqp" && uri->scheme != "amqps") return wrong;
  const auto host = percent_decode(uri->host), vhost = percent_decode(uri->path.value_or(""));
  const auto user = percent_decode(uri->user.value_or("")), password = percent_decode(uri->password.value_or(""));
  if (!host || !vhost || !user || !password) return wrong;
  o.tls = uri->scheme == "amqps" || uri->scheme == "mqtts";
  o.port = o.mqtt ? (o.tls ? 8883 : 1883) : (o.tls ? 5671 : 5672);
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

/// Refuses the options that mean nothing in the URI's protocol, and fills in the defaults of MQTT.
Result<void> fit_protocol(Options& o) {
  const auto refused = [](const char* why) { return make_error(Errc::invalid_argument, why); };
  if (!o.mqtt) return o.mqtt_qos == 0 ? Result<void>() : refused("--mqtt-qos needs an mqtt:// URI");
  if (!o.exchange.empty() || o.exchange_type != "direct" || !o.routing_key.empty() || o.fanout > 0 ||
      o.topic_bindings > 0 || !o.queue_type.empty() || !o.stream_offset.empty() || o.random_percent > 0 ||
      o.persistent || o.auto_ack || o.prefetch > 0 || o.ack_every != 1 || o.drain)
    return refused("an option for AMQP cannot be used with MQTT");
  if (o.mqtt_qos > 2) return refused("--mqtt-qos is 0, 1 or 2");
  if (o.size_bytes < 16 || o.size_bytes > 250'000'000) return refused("with MQTT, -s is from 16 to 250000000");
  if (o.confirm_window > 65'535) return refused("with MQTT, -c is at most 65535");
  if (o.confirm_window == 0) o.confirm_window = 100;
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
      {"-x", number(o.producers)}, {"-y", number(o.consumers)}, {"-u", text(o.queue)},
      {"--queues", number(o.queues)}, {"-s", number(o.size_bytes)}, {"--random", number(o.random_percent)}, {"-e", text(o.exchange)},
      {"-t", text(o.exchange_type)}, {"-k", text(o.routing_key)},
      {"--queue-type", text(o.queue_type)}, {"--stream-offset", text(o.stream_offset)}, {"--fanout", number(o.fanout)},
      {"--topic", number(o.topic_bindings)}, {"-A", number(o.ack_every)}, {"-q", number(o.prefetch)},
      {"-c", number(o.confirm_window)}, {"-r", number(o.rate)}, {"-z", number(o.seconds)},
      {"-C", number(o.messages)}, {"--json", text(o.json)}, {"--cacert", text(o.ca_file)},
      {"--wait", number(o.drain_wait)}, {"--mqtt-qos", number(o.mqtt_qos)}};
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
  if (o.fanout > 0 && o.exchange.empty()) o.exchange = "perf.fanout", o.exchange_type = "fanout";
  if (o.topic_bindings > 0 && o.exchange.empty()) o.exchange = "perf.topic", o.exchange_type = "topic";
  if (o.fanout > 0) o.queues = o.fanout, o.consumers = o.consumers == 1 ? o.fanout : o.consumers;
  return o;
}

}  // namespace warren::perf
