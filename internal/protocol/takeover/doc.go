// Package takeover has what servers and clients tell each other when one server takes the place of others, by an
// election or a recovery.
//
// It guards against accidents. Former servers have the secrets of the cluster, and are trusted to refuse by themselves.
//
// A recovered server does not stop them, because a trial recovery could then end the real cluster.
package takeover
