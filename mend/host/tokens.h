// What the commands that make or take a token have in common.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "env/posix/sockets/token.h"
#include "mend/base/servers.h"
#include "mend/setup/cluster_steps.h"
#include "mend/setup/key_spread.h"

namespace mendfs::mend {

/// `word` is a token, or "-" for standard input, where other users of the machine do not see it.
Result<Token> read_token(const std::string& word);
/// Overwrites the words of a command line that have a token, also a mistyped one: ps shows them to all users.
void hide_tokens(std::span<char*> words);
/// `file` is the value of --key, or empty.
std::string key_file_or_default(const std::string& file);
Result<KeyLines> read_key_lines(const std::string& file);

/// Writes a token for the key that `key_file` has now, and clears away those that are not valid any more.
Result<TokenRecord> make_token(const std::string& key_file, const Address& server,
                               const std::vector<Address>& metaservers, WallTime now);
/// Returns a dataserver of this host that answers, and so can take a token.
Task<Result<Address>> find_token_server(Servers* servers, const ClusterView* view);
/// Returns a text such as "14:05", by this host's clock.
std::string end_of_token(const TokenRecord& record);

/// Asks all these servers at the same time.
Task<std::vector<ServerKeys>> ask_for_keys(Servers* servers, std::vector<Address> addresses);

}  // namespace mendfs::mend
