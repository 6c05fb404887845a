// Package promote makes mirrored topics writable without losing a record or a commit, and moves groups before that.
//
// The steps of a promotion:
//
//  1. Copy settings, ACLs, quotas and schemas, and wait until the logs have caught up. Writers do not pause yet.
//  2. If asked to, note the fence in the mirror, and then put it up.
//  3. Wait until the source is idle: no write, no commit and no open transaction.
//  4. Note the topics, and hold them. Once no leader fetches any more, look at the source again; if it has changed, let
//     the topics follow, and go back to step 3.
//  5. Copy the last schemas, and commit the groups' last offsets.
//  6. Promote the topics, in one command, and wait until their leaders have applied it.
//
// Until step 6 the logs have nothing but the source's records. So a promotion that fails lets the topics follow again and
// lifts the fence, and one that a change of controller has interrupted starts over. The note of step 4 tells its held
// topics from those of a failover or a reversal, which it must not touch.
//
// It starts no goroutines. The caller runs one job at a time for a mirror.
package promote
