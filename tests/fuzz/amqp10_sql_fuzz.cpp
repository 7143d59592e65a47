// An SQL filter expression, and behind a zero byte the text of a property: parsing and evaluation
// end, and an expression and its negation never both match.

#include <string>

#include "node/wire/amqp10/filter/sql_filter.h"
#include "node/wire/amqp10/types/writer.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren::amqp10;
  const std::string_view bytes = Input(data, size).rest();
  const std::string expression(bytes.substr(0, bytes.find('\0')));
  auto filter = SqlFilter::parse(expression);
  if (!filter) return 0;

  std::string map;
  Writer w(map);
  const auto open = w.begin_map();
  w.string("s").string(bytes.substr(expression.size())).string("n").long_(INT64_MIN);
  w.string("u").ulong(UINT64_MAX).string("r").double_(0.5).string("b").boolean(true).end_map(open);
  FilteredMessage message;
  message.application_properties = Reader(map).next();
  const bool matched = filter->matches(message, 1);
  if (auto negation = SqlFilter::parse("NOT (" + expression + ")"))
    FUZZ_CHECK(!(matched && negation->matches(message, 1)));
  return 0;
}
