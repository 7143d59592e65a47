#include "node/broker/routing/topic.h"

#include "base/assert.h"

namespace warren::broker::routing {

namespace {

/// Calls use(word) for each word; "" has none, "." has two empty ones.
template <class Use>
void each_word(std::string_view key, Use use) {
  if (key.empty()) return;
  std::size_t from = 0;
  for (;;) {
    const std::size_t dot = key.find('.', from);
    if (dot == std::string_view::npos) break;
    use(key.substr(from, dot - from));
    from = dot + 1;
  }
  use(key.substr(from));
}

/// The words of a pattern that become nodes.
std::string_view trie_part(std::string_view pattern) {
  std::size_t dots = 0;
  for (std::size_t at = 0; at < pattern.size(); ++at)
    if (pattern[at] == '.' && ++dots == TopicMatcher::kDepthMax) return pattern.substr(0, at);
  return pattern;
}

/// A place between the words of a key or a pattern.
struct WordCursor {
  std::string_view rest;
  bool at_end{rest.empty()};

  std::string_view take() {
    const std::string_view word = rest.substr(0, rest.find('.'));
    at_end = word.size() == rest.size();
    rest.remove_prefix(at_end ? word.size() : word.size() + 1);
    return word;
  }
};

/// After a mismatch, only the latest "#" has to take one more word.
bool matches_words(std::string_view pattern_text, std::string_view key_text, RouteCost& cost) {
  WordCursor pattern{pattern_text}, key{key_text}, pattern_behind_hash{}, key_behind_hash{};
  while (!pattern.at_end || !key.at_end) {
    if (!pattern.at_end) {
      const std::string_view wanted = pattern.take();
      cost.steps += 1 + wanted.size() / 256;
      if (wanted == "#") {
        if (pattern.at_end) return true;
        pattern_behind_hash = pattern;
        key_behind_hash = key;
        continue;
      }
      if (key.at_end) return false;
      if (const std::string_view word = key.take(); wanted == "*" || wanted == word) continue;
    }
    if (key_behind_hash.at_end || cost.exceeded()) return false;
    key_behind_hash.take();
    pattern = pattern_behind_hash;
    key = key_behind_hash;
  }
  return true;
}

}  // namespace

void EdgeTable::place(Slot slot) {
  std::size_t at = home(slot.key);
  while (slots_[at].child != 0) at = (at + 1) & mask();
  slots_[at] = slot;
}

void EdgeTable::insert(std::uint32_t node, std::uint32_t word, std::uint32_t child) {
  if ((size_ + 1) * 2 > slots_.size()) {
    std::vector<Slot> old = std::move(slots_);
    slots_.assign(old.empty() ? 8 : old.size() * 2, Slot{});
    for (const Slot& slot : old)
      if (slot.child != 0) place(slot);
  }
  place({key_of(node, word), child});
  ++size_;
}

void EdgeTable::erase(std::uint32_t node, std::uint32_t word) {
  const std::uint64_t key = key_of(node, word);
  std::size_t at = home(key);
  while (slots_[at].key != key || slots_[at].child == 0) {
    WARREN_ASSERT(slots_[at].child != 0);
    at = (at + 1) & mask();
  }
  for (std::size_t next = (at + 1) & mask(); slots_[next].child != 0; next = (next + 1) & mask()) {
    if (((next - home(slots_[next].key)) & mask()) < ((next - at) & mask())) continue;
    slots_[at] = slots_[next];
    at = next;
  }
  slots_[at] = {};
  --size_;
}

TopicMatcher::TopicMatcher() : nodes_(1) {}

std::uint32_t TopicMatcher::child_of(std::uint32_t node, std::string_view word) const {
  if (word == "*") return nodes_[node].star;
  if (word == "#") return nodes_[node].hash;
  const Word* known = words_.find(word);
  return known == nullptr ? 0 : edges_.find(node, known->id);
}

std::uint32_t TopicMatcher::make_child(std::uint32_t parent, std::string_view word) {
  std::uint32_t child;
  if (free_.empty()) {
    child = static_cast<std::uint32_t>(nodes_.size());
    nodes_.emplace_back();
  } else {
    child = free_.back();
    free_.pop_back();
    nodes_[child] = Node{};
  }
  nodes_[child].parent = parent;
  if (word == "*") {
    nodes_[child].word = kStar;
    nodes_[parent].star = child;
  } else if (word == "#") {
    nodes_[child].word = kHash;
    nodes_[child].is_hash = true;
    nodes_[parent].hash = child;
  } else {
    Word& entry = words_[word];
    if (entry.uses++ == 0) {
      if (free_words_.empty()) {
        entry.id = next_word_++;
      } else {
        entry.id = free_words_.back();
        free_words_.pop_back();
      }
    }
    nodes_[child].word = entry.id;
    ++nodes_[parent].literals;
    edges_.insert(parent, entry.id, child);
  }
  return child;
}

bool TopicMatcher::add(const BindingRef& b) {
  const std::string_view path = trie_part(b.key);
  std::uint32_t node = kRoot;
  each_word(path, [&](std::string_view word) {
    const std::uint32_t child = child_of(node, word);
    node = child != 0 ? child : make_child(node, word);
  });
  if (path.size() == b.key.size()) return nodes_[node].targets.add(b.dest, b.args);
  auto& patterns = nodes_[node].long_patterns;
  if (!patterns) patterns = std::make_unique<std::map<std::string, TargetList, std::less<>>>();
  return (*patterns)[std::string(b.key)].add(b.dest, b.args);
}

bool TopicMatcher::remove(const BindingRef& b) {
  const std::string_view path = trie_part(b.key);
  std::uint32_t node = kRoot;
  bool found = true;
  each_word(path, [&](std::string_view word) {
    if (!found) return;
    node = child_of(node, word);
    found = node != 0;
  });
  if (!found) return false;
  if (path.size() == b.key.size()) {
    if (!nodes_[node].targets.remove(b.dest, b.args)) return false;
  } else {
    auto& patterns = nodes_[node].long_patterns;
    if (!patterns) return false;
    const auto pattern = patterns->find(b.key);
    if (pattern == patterns->end() || !pattern->second.remove(b.dest, b.args)) return false;
    if (pattern->second.empty()) patterns->erase(pattern);
    if (patterns->empty()) patterns.reset();
  }
  prune(node, path);
  return true;
}

void TopicMatcher::prune(std::uint32_t node, std::string_view pattern) {
  while (node != kRoot) {
    Node& n = nodes_[node];
    if (!n.targets.empty() || n.long_patterns || n.star != 0 || n.hash != 0 || n.literals != 0)
      return;
    const std::size_t dot = pattern.rfind('.');
    const std::string_view word =
        dot == std::string_view::npos ? pattern : pattern.substr(dot + 1);
    Node& parent = nodes_[n.parent];
    if (n.word == kStar) {
      parent.star = 0;
    } else if (n.word == kHash) {
      parent.hash = 0;
    } else {
      edges_.erase(n.parent, n.word);
      --parent.literals;
      Word* entry = words_.find(word);
      WARREN_ASSERT(entry != nullptr && entry->id == n.word);
      if (--entry->uses == 0) {
        free_words_.push_back(entry->id);
        words_.erase(word);
      }
    }
    free_.push_back(node);
    node = n.parent;
    pattern = dot == std::string_view::npos ? std::string_view{} : pattern.substr(0, dot);
  }
}

void TopicMatcher::activate(std::uint32_t node) {
  // A "#" child may swallow nothing, so it is reached together with its parent.
  for (; node != 0 && nodes_[node].mark != step_; node = nodes_[node].hash) {
    if (nodes_[node].long_patterns && nodes_[node].mark < first_step_)
      with_long_patterns_.push_back(node);
    nodes_[node].mark = step_;
    next_.push_back(node);
  }
}

void TopicMatcher::walk(std::string_view key, Matches& out) {
  first_step_ = ++step_;
  with_long_patterns_.clear();
  next_.clear();
  next_.push_back(kRoot);
  activate(nodes_[kRoot].hash);
  each_word(key, [&](std::string_view word) {
    if (next_.empty() || out.cost.exceeded()) return;
    out.cost.steps += next_.size();
    active_.swap(next_);
    next_.clear();
    ++step_;
    const Word* known = words_.find(word);
    for (const std::uint32_t at : active_) {
      const Node& node = nodes_[at];
      if (node.is_hash) activate(at);
      if (node.star != 0) activate(node.star);
      if (known != nullptr && node.literals != 0) activate(edges_.find(at, known->id));
    }
  });
  if (out.cost.exceeded()) return;
  for (const std::uint32_t at : next_) nodes_[at].targets.give(out);
  for (const std::uint32_t at : with_long_patterns_)
    for (const auto& [pattern, targets] : *nodes_[at].long_patterns)
      if (matches_words(pattern, key, out.cost)) targets.give(out);
}

void TopicMatcher::route(const RouteInput& input, Matches& out) {
  if (node_count() == 1 && nodes_[kRoot].targets.empty()) return;
  input.each_key([&](std::string_view key) { walk(key, out); });
}

void TopicMatcher::each(const UseBinding& use) const {
  for (const Node& node : nodes_) {
    node.targets.each(use);
    if (!node.long_patterns) continue;
    for (const auto& [pattern, targets] : *node.long_patterns) targets.each(use);
  }
}

}  // namespace warren::broker::routing
