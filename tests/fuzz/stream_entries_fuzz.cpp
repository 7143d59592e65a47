// The entries of the stream protocol, as readers of other protocols get them, and the leader's
// answers.

#include "node/queues/stream/pack_messages.h"
#include "node/queues/stream/place_loans.h"
#include "node/queues/stream/stream_requests.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren::broker;
  Input in(data, size);
  const std::uint32_t skip = in.byte();
  const std::string_view bytes = in.rest();
  if (const auto facts = decode_facts(bytes)) FUZZ_CHECK(decode_facts(encode_facts(*facts)));
  if (const auto notice = decode_loan_notice(bytes))
    FUZZ_CHECK(decode_loan_notice(encode_loan_notice(*notice))->place == notice->place);
  if (const auto report = decode_loan_report(bytes))
    FUZZ_CHECK(decode_loan_report(encode_loan_report(*report))->place == report->place);
  if (const auto stored = decode_offset(bytes)) FUZZ_CHECK(encode_offset(*stored) == bytes);
  const warren::BlockRef damaged = make_carrier(NativeFormat::stream_entries, bytes, bytes, 0);
  if (const auto pack = read_pack(MessageView(damaged->data()))) {
    (void)pack->passes({"a"}, false);
    if (!pack->reference.empty()) (void)pack_above(*pack, skip, 0);
  }

  std::vector<PublishedEntry> entries;
  for (std::string_view rest = bytes; entries.size() < kPackEntriesMax;) {
    const std::string_view before = rest;
    const auto entry = take_entry(rest);
    if (!entry) break;
    entries.push_back(
        {entries.size(), {}, before.substr(0, before.size() - rest.size()), entry->records});
  }
  if (entries.empty()) return 0;
  const warren::BlockRef block = make_pack("p", entries, 0);
  const auto pack = read_pack(MessageView(block->data()));
  FUZZ_CHECK(MessageView::valid(block->bytes()) && pack && pack->entries == entries.size());
  if (!pack || skip >= pack->records) return 0;
  PackMessages messages(*pack, skip, "s", 0);
  std::uint64_t positions = skip;
  for (auto message = messages.take(); message.record; message = messages.take()) {
    FUZZ_CHECK(MessageView::valid(message.record->bytes()));
    positions += message.positions;
  }
  FUZZ_CHECK(positions == pack->records);
  return 0;
}
