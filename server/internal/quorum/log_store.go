package quorum

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

const logFile = "log.db"

// logStore has raft's log and votes in an SQLite database. An append costs one fsync.
type logStore struct {
	db      *gorm.DB
	inode   uint64
	closing chan struct{}
	failure atomic.Pointer[error] // of the last write
}

type logRow struct {
	Position uint64 `gorm:"primaryKey;autoIncrement:false"`
	Term     uint64
	Type     raft.LogType
	Data     []byte
}

func (logRow) TableName() string { return "log" }

type settingRow struct {
	Name  string `gorm:"primaryKey"`
	Value []byte
}

func (settingRow) TableName() string { return "settings" }

const logSchema = `
	CREATE TABLE IF NOT EXISTS log (
		position integer PRIMARY KEY, term integer NOT NULL, type integer NOT NULL, data blob);
	CREATE TABLE IF NOT EXISTS settings (name text PRIMARY KEY, value blob)`

func openLog(path string) (*logStore, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600) // SQLite would make it readable for others
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	dsn := url.URL{
		Scheme: "file", Path: path, OmitHost: true,
		RawQuery: "_journal_mode=WAL&_synchronous=FULL&_txlock=immediate&_busy_timeout=5000&_stmt_cache_size=32",
	}
	db, err := gorm.Open(sqlite.Open(dsn.String()), &gorm.Config{SkipDefaultTransaction: true, Logger: logger.Discard})
	if err != nil {
		return nil, err
	}
	s := &logStore{db: db, inode: info.Sys().(*syscall.Stat_t).Ino, closing: make(chan struct{})}
	if err := db.Exec(logSchema).Error; err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *logStore) close() error {
	pool, err := s.db.DB()
	if err != nil {
		return err
	}
	return pool.Close()
}

const ownerKey = "owner"

func (s *logStore) ownerOf(id ID) []byte { return fmt.Append(nil, id, " ", s.inode) }

// own marks the log as that of a member, in this file.
func (s *logStore) own(id ID) error { return s.db.Save(&settingRow{ownerKey, s.ownerOf(id)}).Error }

// checkOwner returns an error unless own was called for the member and the file.
func (s *logStore) checkOwner(id ID) error {
	owner, err := s.Get([]byte(ownerKey))
	switch {
	case errors.Is(err, errNotSet):
		return errors.New("was lost, and with it the votes of this server")
	case err == nil && string(owner) != string(s.ownerOf(id)):
		return errors.New("is a copy, and two servers with the same log could vote twice")
	}
	return err
}

// wrote records the result of a write.
func (s *logStore) wrote(err error) error {
	s.failure.Store(&err)
	return err
}

// problem returns the error of the last write.
func (s *logStore) problem() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *logStore) FirstIndex() (index uint64, err error) {
	err = s.db.Raw("SELECT coalesce(min(position), 0) FROM log").Scan(&index).Error
	return index, err
}

func (s *logStore) LastIndex() (index uint64, err error) {
	err = s.db.Raw("SELECT coalesce(max(position), 0) FROM log").Scan(&index).Error
	return index, err
}

func (s *logStore) GetLog(index uint64, log *raft.Log) error {
	var row logRow
	err := s.db.Take(&row, "position = ?", index).Error
	if errors.Is(err, gorm.ErrRecordNotFound) {
		return raft.ErrLogNotFound
	}
	*log = raft.Log{Index: row.Position, Term: row.Term, Type: row.Type, Data: row.Data}
	return err
}

func (s *logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *logStore) StoreLogs(logs []*raft.Log) error {
	rows := make([]logRow, len(logs))
	for k, l := range logs {
		rows[k] = logRow{l.Index, l.Term, l.Type, l.Data}
	}
	return s.wrote(s.db.Clauses(clause.OnConflict{UpdateAll: true}).Create(&rows).Error)
}

func (s *logStore) DeleteRange(first, last uint64) error {
	return s.wrote(s.db.Delete(&logRow{}, "position BETWEEN ? AND ?", first, last).Error)
}

// IsMonotonic makes raft delete the whole log when it installs a snapshot. Entries before the snapshot may never have
// been committed, and must not be applied.
func (*logStore) IsMonotonic() bool { return true }

// Get returns the error that raft expects for a missing key.
func (s *logStore) Get(key []byte) ([]byte, error) {
	var row settingRow
	err := s.db.Take(&row, "name = ?", string(key)).Error
	if errors.Is(err, gorm.ErrRecordNotFound) {
		return nil, errNotSet
	}
	return row.Value, err
}

var errNotSet = errors.New("not found")

// Set waits until the disk accepts the value, because raft panics if it cannot store its term. If the server stops
// meanwhile, the calling goroutine ends: it must not go on as if the value were stored.
func (s *logStore) Set(key, value []byte) error {
	if before, err := s.Get(key); err == nil && string(before) == string(value) {
		return nil
	}
	for s.wrote(s.db.Clauses(clause.OnConflict{UpdateAll: true}).Create(&settingRow{string(key), value}).Error) != nil {
		select {
		case <-s.closing:
			runtime.Goexit()
		case <-time.After(retryPause):
		}
	}
	return nil
}

func (s *logStore) GetUint64(key []byte) (uint64, error) {
	text, err := s.Get(key)
	if errors.Is(err, errNotSet) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return strconv.ParseUint(string(text), 10, 64)
}

func (s *logStore) SetUint64(key []byte, value uint64) error {
	if before, err := s.GetUint64(key); err == nil && before == value {
		return nil
	}
	return s.Set(key, strconv.AppendUint(nil, value, 10))
}
