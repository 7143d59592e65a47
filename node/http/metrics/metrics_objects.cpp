#include "node/http/metrics/metrics_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "cluster/metadata/walk.h"
#include "node/access/patterns.h"
#include "node/broker/client.h"
#include "node/control/admin_values.h"
#include "node/http/metrics/metrics_text.h"
#include "node/http/metrics/object_columns.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/stream/stream_index.h"
#include "node/stats/copy_survey.h"
#include "node/stats/exchange_walk.h"
#include "node/stats/queue_samples.h"

namespace warren::http {

namespace {

using namespace object_columns;

template <class Row, std::size_t N>
bool any_wanted(const ObjectQuery& query, const Column<Row> (&columns)[N]) {
  return std::any_of(std::begin(columns), std::end(columns), [&](const auto& column) {
    return query.wants(column.of[0]) || query.wants(column.of[1]);
  });
}

template <class Row>
double series_value(const Column<Row>& column, const Row& row) {
  return column.value(row);
}

double series_value(const Column<QueueRow>& column, const QueueRow& row) {
  const bool is_known =
      !row.is_estimate || std::ranges::count(kEstimatedColumns, std::string_view(column.name)) != 0;
  return is_known ? column.value(row) : kNone;
}

}  // namespace

bool ObjectQuery::wants(std::string_view family) const {
  return !family.empty() && (families.empty() ||
                             std::find(families.begin(), families.end(), family) != families.end());
}

bool ObjectQuery::in_vhost(std::string_view vhost) const {
  return vhosts.empty() || std::find(vhosts.begin(), vhosts.end(), vhost) != vhosts.end();
}

struct ObjectMetrics::Parts {
  server::Node& node;
  const ObjectQuery query;
  const std::weak_ptr<const void> life;
  access::Patterns patterns{1};
  int phase{0};
  metadata::Walk<metadata::QueueUid> queue_walk{};
  metadata::QueueUid last_leaderless{0};
  std::vector<metadata::QueueUid> unserved{};   ///< the queues that await their estimates
  std::vector<metadata::QueueUid> estimated{};  ///< ascending; a scrape has one row for each queue
  metadata::Walk<std::uint64_t> session_walk{};
  server::ExchangeCountsWalk exchange_walk{};
  metadata::Walk<broker::QueueExchangeCounts::Key> pair_walk{};
  // Deques are used because a growing vector would move ten thousand rows at once.
  std::deque<QueueRow> queues{};
  std::deque<ClientRow> connections{}, channels{};
  std::deque<ExchangeRow> exchanges{};
  std::deque<QueueExchangeRow> pairs{};
  std::deque<StreamLagRow> stream_lags{};
  std::map<std::string, std::size_t> stream_lag_rows{};  ///< indexes in stream_lags, by the labels
  std::size_t column{0}, row{0};                         ///< the writing position

  bool wants(const metadata::QueueDef& def) {
    return !def.delays && query.in_vhost(def.vhost) &&
           (query.queue.empty() || patterns.matches(query.queue, def.name));
  }

  bool find_unserved_queue() {
    const broker::Broker& broker = node.app()->broker();
    const auto& leaderless = broker.queues().leaderless();
    const auto next = leaderless.upper_bound(last_leaderless);
    if (next == leaderless.end() || !any_wanted(query, kQueueColumns)) return false;
    last_leaderless = *next;
    const auto* def = broker.catalogue().find_queue(*next);
    if (def != nullptr && wants(*def) && server::stands_in_for_leader(*node.app(), *def))
      unserved.push_back(def->uid);
    return true;
  }

  void add_estimate(const metadata::QueueDef& def, const broker::QueueEstimate& estimate) {
    if (!estimate.messages.is_known()) return;
    QueueRow& added = queues.emplace_back();
    added.labels = labels({{"vhost", def.vhost}, {"queue", def.name}});
    added.stats.ready = *estimate.messages.value();
    added.stats.ready_bytes = estimate.bytes.value().value_or(0);
    added.is_estimate = true;
    estimated.push_back(def.uid);
  }

  bool read_queues() {
    if (!any_wanted(query, kQueueColumns)) return false;
    return queue_walk.some(
        node.app()->broker().queues().served(), 4,
        [&](auto, const std::shared_ptr<broker::ServedQueue>& queue) {
          const auto& def = queue->def();
          if (!wants(def) || std::ranges::binary_search(estimated, def.uid)) return;
          QueueRow row{labels({{"vhost", def.vhost}, {"queue", def.name}}), queue->stats()};
          if (const broker::QueueProgress& progress = row.stats.progress;
              progress.oldest_arrived_ms != 0)
            row.oldest_s = static_cast<double>(progress.age_ms(node.loop().wall_ms())) / 1000;
          const auto* core = def.moves() ? node.app()->group()->replica().core(def.uid) : nullptr;
          if (core != nullptr) {
            row.term = figure(core->term());
            row.commit = figure(core->commit_index());
            row.applied = figure(core->applied_index());
            row.written = figure(core->durable_index());
            row.snapshot = figure(core->log().base_index());
            row.lag = figure(server::worst_lag(*core, def));
          }
          // stream() would turn the copy of any other queue into a stream.
          if (def.type == metadata::QueueType::stream) {
            if (const auto stream = node.app()->queue_groups().stream(def.uid))
              row.segments = figure(stream->segments().size());
          }
          row.info_labels = fmt::format(R"({},queue_type="rabbit_{}_queue",membership="leader")",
                                        row.labels, metadata::queue_type_name(def.type));
          queues.push_back(std::move(row));
        });
  }

  void read_stream_lags(const broker::Client& session) {
    const FieldTable details = session.details();
    const FieldValue* consumers = details.find("stream_consumers");
    if (consumers == nullptr) return;
    for (const FieldValue& entry : *consumers->as_array()) {
      const FieldTable& consumer = *entry.as_table();
      const std::string stream(consumer.find("stream")->as_string().value_or(""));
      if (!query.queue.empty() && !patterns.matches(query.queue, stream)) continue;
      const auto [at, is_new] = stream_lag_rows.try_emplace(
          labels({{"vhost", session.vhost_name()}, {"queue", stream}}), stream_lags.size());
      if (is_new) stream_lags.push_back({at->first});
      std::int64_t& lag = stream_lags[at->second].lag;
      lag = std::max(lag, consumer.find("offset_lag")->as_int().value_or(0));
    }
  }

  bool read_clients() {
    const bool of_channels = any_wanted(query, kChannelColumns);
    const bool of_streams = any_wanted(query, kStreamLagColumns);
    if (!of_channels && !of_streams && !any_wanted(query, kConnectionColumns)) return false;
    return session_walk.some(
        node.app()->broker().sessions(), 1, [&](auto, const broker::Client* session) {
          if (session->vhost_name().empty() || !query.in_vhost(session->vhost_name())) return;
          if (of_streams) read_stream_lags(*session);
          ClientRow row{labels({{"connection", server::connection_pid(node, *session)}}),
                        session->traffic()};
          const broker::ClientInfo info = session->info();
          row.channels = info.channels;
          row.pending = info.output_bytes;
          connections.push_back(std::move(row));
          if (!of_channels) return;
          session->each_channel([&](const broker::ChannelInfo& channel) {
            ClientRow one{
                labels({{"channel", server::channel_pid(node, *session, channel.number)}}), {}};
            one.counts = channel.counts;
            one.info = channel;
            if (one.info.unacked_since != 0)
              one.unacked_s =
                  static_cast<double>(node.loop().steady_ms() - one.info.unacked_since) / 1000;
            channels.push_back(std::move(one));
          });
        });
  }

  bool read_exchanges() {
    if (!any_wanted(query, kExchangeColumns)) return false;
    return exchange_walk.some(
        node.app()->broker(), [&](const auto& vhost, const auto& exchange, const auto& counts) {
          if (query.in_vhost(vhost))
            exchanges.push_back({labels({{"vhost", vhost}, {"exchange", exchange}}), counts});
        });
  }

  bool read_pairs() {
    if (!any_wanted(query, kQueueExchangeColumns)) return false;
    const broker::Broker& broker = node.app()->broker();
    return pair_walk.some(broker.totals.queue_exchanges.pairs(), 16,
                          [&](const auto& key, const auto& pair) {
                            const auto* def = broker.catalogue().find_queue(key.first);
                            if (def == nullptr || !query.in_vhost(def->vhost) ||
                                (!query.queue.empty() && !patterns.matches(query.queue, def->name)))
                              return;
                            pairs.push_back({labels({{"vhost", def->vhost},
                                                     {"exchange", pair.exchange->name},
                                                     {"queue", def->name}}),
                                             pair.published});
                          });
  }

  /// A few lines of one kind of object. False when all are written.
  template <class Row, std::size_t N>
  bool write(std::string& out, const std::deque<Row>& rows, const Column<Row> (&columns)[N]) {
    constexpr std::size_t kLines = 32;
    if (column == N || rows.empty()) {
      column = row = 0;
      return false;
    }
    const auto& what = columns[column];
    const bool wanted = query.wants(what.of[0]) || query.wants(what.of[1]);
    const bool own =
        std::string_view(what.name).starts_with("warren_");  // the same name everywhere
    const std::string name = (own ? "" : query.prefix) + what.name;
    if (wanted && row == 0) MetricsText(out).family(name, what.type, what.help);
    for (std::size_t n = 0; wanted && n < kLines && row < rows.size(); ++n, ++row)
      if (const double value = series_value(what, rows[row]); !std::isnan(value))
        MetricsText::line(out, name, rows[row].*what.labels, value);
    if (!wanted || row == rows.size()) ++column, row = 0;
    return true;
  }
};

ObjectMetrics::ObjectMetrics(server::Node& node, ObjectQuery query)
    : parts_(new Parts{node, std::move(query), node.app()->life()}) {}
ObjectMetrics::~ObjectMetrics() = default;

Next ObjectMetrics::next(std::string& out, const std::function<void()>& wake) {
  Parts& p = *parts_;
  if (p.phase < 5 && (p.life.expired() || p.node.app() == nullptr)) return Next::end;
  if (p.phase == 1 && !p.unserved.empty()) {
    const auto add = [parts = parts_](const metadata::QueueDef& def, const auto& estimate,
                                      const auto&) {
      parts->add_estimate(def, estimate);
      return true;
    };
    server::survey_copies(
        p.node,
        {"http answer", std::exchange(p.unserved, {}), {}, add, [wake](const auto&) { wake(); }});
    return Next::later;
  }
  bool more = false;
  switch (p.phase) {
    case 0: more = p.find_unserved_queue(); break;
    case 1: more = p.read_queues(); break;
    case 2: more = p.read_clients(); break;
    case 3: more = p.read_exchanges(); break;
    case 4: more = p.read_pairs(); break;
    case 5: more = p.write(out, p.queues, kQueueColumns); break;
    case 6: more = p.write(out, p.connections, kConnectionColumns); break;
    case 7: more = p.write(out, p.channels, kChannelColumns); break;
    case 8: more = p.write(out, p.exchanges, kExchangeColumns); break;
    case 9: more = p.write(out, p.stream_lags, kStreamLagColumns); break;
    case 10: more = p.write(out, p.pairs, kQueueExchangeColumns); break;
    default: {  // rows are freed in steps too, since each owns strings
      constexpr std::size_t kFreed = 64;
      for (std::size_t n = 0; n < kFreed && !p.queues.empty(); ++n) p.queues.pop_back();
      for (std::size_t n = 0; n < kFreed && !p.channels.empty(); ++n) p.channels.pop_back();
      for (std::size_t n = 0; n < kFreed && !p.pairs.empty(); ++n) p.pairs.pop_back();
      return p.queues.empty() && p.channels.empty() && p.pairs.empty() ? Next::end : Next::more;
    }
  }
  if (!more) ++p.phase;
  return Next::more;
}

}  // namespace warren::http
