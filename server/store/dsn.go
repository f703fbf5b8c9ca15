package store

import (
	"net/url"
	"strconv"
)

// writerDSN returns the settings of connections that write. GORM prepares its statements again in each transaction,
// so the driver caches the reads and cachingConn the writes.
func (s *Store) writerDSN() string {
	return s.dsn(url.Values{
		"mode":             {"rwc"},
		"_txlock":          {"immediate"},
		"_journal_mode":    {"WAL"},
		"_synchronous":     {"FULL"},
		"_foreign_keys":    {"on"},
		"_stmt_cache_size": {"128"},
	})
}

func (s *Store) historyDSN() string {
	return s.dsn(url.Values{
		"mode":             {"ro"},
		"_txlock":          {"deferred"},
		"_query_only":      {"on"},
		"_stmt_cache_size": {"16"},
	})
}

// inspectDSN returns the settings of a connection that creates no files. Without a write-ahead log, SQLite can treat
// the database as immutable, because the directory is locked.
func (s *Store) inspectDSN() string {
	params := url.Values{"mode": {"ro"}, "_query_only": {"on"}}
	if !s.hasWAL() {
		params.Set("immutable", "1")
	}
	return s.dsn(params)
}

func (s *Store) dsn(params url.Values) string {
	params.Set("_busy_timeout", strconv.FormatInt(s.o.BusyTimeout.Milliseconds(), 10))
	return fileDSN(s.path(), params)
}

func fileDSN(path string, params url.Values) string {
	u := url.URL{Scheme: "file", Path: path, RawQuery: params.Encode(), OmitHost: true}
	return u.String()
}
