package model

import "time"

// Server is one of the servers of a cluster.
type Server struct {
	Name        string       `json:"name"`
	Address     string       `json:"address"`
	Role        ServerRole   `json:"role"`
	Status      ServerStatus `json:"status"`
	Votes       bool         `json:"votes"`
	Version     string       `json:"version"`     // empty: unknown
	LastContact *time.Time   `json:"lastContact"` // nil: it has not answered this leader
	Problems    []string     `json:"problems"`
	UpgradeNext bool         `json:"upgradeNext"`
	// LacksBackups reports that it does not share the leader's place for backups. It is not in the API.
	LacksBackups bool `json:"-"`
	// HasOlderFormat reports that it cannot read what the leader stores. It is not in the API.
	HasOlderFormat bool `json:"-"`
	// Format is the newest migration of its database, or 0 if that is unknown. It is not in the API.
	Format int64 `json:"-"`
}

// ServerRole is the part that a server plays.
type ServerRole string

// The roles of servers.
const (
	ServerLeader   ServerRole = "LEADER"    // it runs the registry
	ServerFollower ServerRole = "FOLLOWER"  // it has all data, votes, and can take over
	ServerCopy     ServerRole = "COPY"      // it receives all data, and neither votes nor takes over
	ServerVoteOnly ServerRole = "VOTE_ONLY" // it has only the log
)

// ServerStatus is the state of a server, as the leader sees it.
type ServerStatus string

// The statuses of servers.
const (
	ServerCurrent     ServerStatus = "CURRENT"
	ServerBehind      ServerStatus = "BEHIND"  // it is copying changes or files
	ServerFailing     ServerStatus = "FAILING" // it answers, but cannot store or apply changes
	ServerUnreachable ServerStatus = "UNREACHABLE"
)

// ServersHeader is the header of responses that lists the servers of a cluster with several, as HOST:PORT, separated by
// commas. On a WebSocket, the list is the member "servers" in the payload of a pong.
const ServersHeader = "Muster-Servers"
