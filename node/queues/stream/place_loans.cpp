#include "node/queues/stream/place_loans.h"

#include "base/varint.h"

namespace warren::broker {

namespace {

void put_loaned_place(std::string& out, const LoanedPlace& place) {
  put_varint(out, place.wanted);
  put_varint(out, static_cast<std::uint64_t>(place.since));
  put_varint(out, place.passed);
  put_varint(out, place.is_begun ? 1 : 0);
}

LoanedPlace take_loaned_place(ByteReader& in) {
  return {take_varint(in), static_cast<Millis>(take_varint(in)), take_varint(in),
          take_varint(in) != 0};
}

}  // namespace

LoanedPlace LoanedPlace::of(const StreamReader& reader) {
  if (!reader.walk.at_end())
    return {reader.walk.next(), reader.since, reader.through - 1, reader.spec.again};
  return {reader.wanted, reader.since, reader.entry != 0 ? reader.entry - 1 : reader.through,
          reader.spec.again};
}

void LoanedPlace::apply_to(StreamReader& reader) const {
  reader.wanted = wanted;
  reader.since = since;
  reader.through = passed;
  reader.spec.again = is_begun;
  reader.entry = reader.missed_at = 0;
  reader.walk = {};
}

std::string encode_loan_notice(const LoanNotice& notice) {
  std::string out;
  put_varint(out, notice.end);
  put_varint(out, notice.is_paused ? 1 : 0);
  put_varint(out, notice.place ? 1 : 0);
  if (notice.place) put_loaned_place(out, *notice.place);
  return out;
}

std::optional<LoanNotice> decode_loan_notice(std::string_view bytes) {
  ByteReader in(bytes);
  LoanNotice notice{take_varint(in), take_varint(in) != 0};
  if (take_varint(in) != 0) notice.place = take_loaned_place(in);
  return in.ok() ? std::optional(notice) : std::nullopt;
}

std::string encode_loan_report(const LoanReport& report) {
  std::string out(1, static_cast<char>(report.kind));
  put_loaned_place(out, report.place);
  for (const std::uint64_t count :
       {report.unacknowledged, report.deliver, report.deliver_no_ack, report.ack})
    put_varint(out, count);
  return out;
}

std::optional<LoanReport> decode_loan_report(std::string_view bytes) {
  ByteReader in(bytes);
  LoanReport report{static_cast<LoanReport::Kind>(in.u8()), take_loaned_place(in)};
  for (std::uint64_t* count :
       {&report.unacknowledged, &report.deliver, &report.deliver_no_ack, &report.ack})
    *count = take_varint(in);
  if (!in.ok() || report.kind > LoanReport::Kind::give_back) return std::nullopt;
  return report;
}

}  // namespace warren::broker
