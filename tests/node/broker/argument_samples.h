#pragma once
// Sample values for the rows of the argument table, written as JSON.

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <string>
#include <vector>

#include "base/table_json.h"
#include "cluster/metadata/argument_table.h"

namespace warren::broker::samples {

/// `members` is a JSON object without its braces.
inline FieldTable table_of(const std::string& members) {
  return *json_to_table(boost::json::parse("{" + members + "}").as_object());
}

inline std::string member(std::string_view name, const std::string& json) {
  return '"' + std::string(name) + "\":" + json;
}

/// A row that takes any value gets both numbers and texts.
inline std::vector<std::string> values_of(const metadata::Values& values) {
  using Kind = metadata::Values::Kind;
  std::vector<std::string> words;
  for (const std::string_view word : values.words) words.push_back('"' + std::string(word) + '"');
  switch (values.kind) {
    case Kind::word: return words;
    case Kind::boolean: return {"false", "true"};
    case Kind::text: return {R"("a")", R"("b")"};
    case Kind::age: return {R"("1h")", R"("2h")"};
    case Kind::group_by: return {R"("routing-key")", R"("header:a")"};
    case Kind::any: return {"-1", "0", "1", "3", "5", R"("a")", R"("5")"};
    default: return {"-1", "0", "1", "3", "5"};
  }
}

/// A durable queue with three copies.
inline metadata::QueueDef queue_of(metadata::QueueType type, const std::string& members = "") {
  metadata::QueueDef def;
  def.vhost = "/";
  def.name = "q";
  def.type = type;
  def.arguments = table_of(members);
  def.replicas = {1, 2, 3};
  def.copies = 3;
  return def;
}

}  // namespace warren::broker::samples
