// The decisions, receipts and routes that a backup carries from one queue to another.
#include "node/queues/queue/delays/stored_route.h"
#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/once/received_transfers.h"
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

using metadata::QueueType;

Queue& served_by(Site& site) { return static_cast<Queue&>(*site.queue); }

SliceTransfers transfers_in(Site& site) {
  return decode_slice(site.slice({.transfers = true}).slice)->transfers;
}

TEST(CarriedTransfersTest, ALoadedReceiptIsInTheLogOfAQueueOrAStream) {
  for (const QueueType type : {QueueType::quorum, QueueType::stream}) {
    Site target(type);
    ContentsSlice slice;
    slice.stream = type == QueueType::stream;
    slice.transfers.receipts = {{10, 7, {{0, 40}, {50, 60}}}};
    ASSERT_TRUE(target.load(encode_slice(slice)));
    target.lead();
    target.publish({{"m"}});
    EXPECT_TRUE(transfers_in(target) == slice.transfers);
    EXPECT_EQ(target.bodies(), Bodies{"m"});
    EXPECT_TRUE(decode_slice(target.slice().slice)->transfers.empty());
  }
}

TEST(CarriedTransfersTest, ALoadedDeadLetterKeepsItsNumberItsCauseAndItsRoute) {
  QueueSettings settings;
  settings.dead_letter_exchange = "dead";
  Site source(QueueType::quorum, settings), target(QueueType::quorum, settings);
  source.host.awaits = target.host.awaits = true;
  source.publish({{"stays"}, {"expires", true, 0, 1'000}});
  source.consume(1);
  source.advance(1'000);
  outbox_of(served_by(source))->letter_routes().awaited.add(2, 42);
  served_by(source).on_dead_letter(2, false);
  source.run();

  metadata::QueueDef awaited;
  awaited.name = "awaited";
  awaited.durable = true;
  awaited.uid = 43;
  const std::string bytes =
      source.slice({.find_target = [&](auto) { return &awaited; }, .transfers = true}).slice;
  LoadRequest request{.source = 1, .slice = *decode_slice(bytes)};
  request.find_target = [&](const auto&) { return &awaited; };
  request.slice->transfers.decisions.at(0).tenure = 99;
  request.slice->transfers.decisions.at(0).number = 2;
  target.publish({{"live"}});
  const auto loader = *SliceLoader::make(*target.queue, std::move(request));
  while (*loader->step(nullptr) == ContentsStep::more) continue;
  for (int leader = 0; leader < 2; ++leader, target.lead()) {
    target.run();
    const auto sent = std::exchange(target.host.kept, {});
    ASSERT_EQ(sent.size(), 1U);
    EXPECT_EQ(sent[0].reason, DeathReason::expired);
    EXPECT_EQ(target.host.last_number, (TransferId{99, 2}));
    EXPECT_EQ(outbox_of(served_by(target))->owed_to(43), 1U);
  }
}

TEST(CarriedTransfersTest, LongRoutesEndASliceAndAWindowEarly) {
  QueueSettings delaying;
  delaying.delays = true;
  Site exchange(QueueType::quorum, delaying);
  constexpr Position kMessages = 40;
  exchange.publish(std::vector<Message>(kMessages, {"m", true, 0, 0}));
  std::vector<TargetLines::Stop> stops;
  while (stops.size() < 2'000) stops.push_back({stops.size() + 1, stops.size() + 1});
  for (const auto& kept : std::exchange(exchange.host.kept, {})) {
    TargetLines& lines = *target_lines_of(served_by(exchange));
    lines.set_route(kept.position, stops, true);
    outbox_of(served_by(exchange))->log_route(kept.position, TransferKind::due);
  }
  exchange.run();
  ReadRequest request{.max_bytes = 100'000, .find_target = [](auto) { return nullptr; }};
  const ReadOutcome first = exchange.slice(request);
  EXPECT_TRUE(first.more);
  EXPECT_EQ(decode_slice(first.slice)->routes.routes.back().awaited.size(), stops.size());
  request.from = kMessages + 1;
  request.mirror = true;
  EXPECT_GT(exchange.slice(request).live_next, 1U);
}

}  // namespace
}  // namespace warren::broker::test
