#include "node/http/metrics/metrics_text.h"

#include <gtest/gtest.h>

namespace warren::http {
namespace {

TEST(MetricsText, LabelsCannotEndTheirLine) {
  EXPECT_EQ(labels({{"queue", "a\"b\\c\nd"}, {"vhost", "/"}}), R"(queue="a\"b\\c\nd",vhost="/")");
  EXPECT_EQ(labels({{"queue", "bad\xff"}}), "queue=\"bad\xEF\xBF\xBD\"");
}

TEST(MetricsText, WritesFamiliesInTheFormat) {
  std::string out;
  MetricsText text(out);
  text.one("up", Metric::gauge, "Is it?", 1);
  text.family("size", Metric::histogram, "Sizes.");
  text.series("_bucket", "le=\"100.0\"", 12345678901.0);
  text.series("_sum", "", 0.25);
  EXPECT_EQ(out,
            "# TYPE up gauge\n# HELP up Is it?\nup 1\n"
            "# TYPE size histogram\n# HELP size Sizes.\nsize_bucket{le=\"100.0\"} "
            "12345678901\nsize_sum 0.25\n");
}

}  // namespace
}  // namespace warren::http
