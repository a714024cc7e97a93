#include "metaserver/cluster/leading.h"

#include <utility>

namespace mendfs::metaserver {

Leading::Leading(Env& its_env, Member& its_member, raft::Term term, Incarnation its_incarnation)
    : env(its_env),
      loop(env.loop),
      member(its_member),
      names(member.names()),
      incarnation(std::move(its_incarnation)),
      feed(loop),
      submitter(loop, member, feed, term),
      map(loop, names, submitter),
      jobs(env.loop, env.log) {}

Task<Result<void>> Leading::commit(Command::Body command) {
  const Result<Outcome> outcome = co_await submitter.submit(std::move(command));
  co_return refusal_of(outcome);
}

}  // namespace mendfs::metaserver
