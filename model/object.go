package model

import "sync/atomic"

// Object is the stored form of the kinds that share one table. Reads come from memory, so columns would not help them.
type Object struct {
	ID       string     `gorm:"column:id;primaryKey"` // the kind and the object's key; unique in the change log
	Kind     ChangeKind `gorm:"column:kind"`
	Revision int64      `gorm:"column:revision"` // of the last change
	Body     string     `gorm:"column:body"`     // JSON, as in the change log
	// Sealed is the part that stays out of the change log. Encryption at rest covers it.
	Sealed []byte `gorm:"column:sealed"`
	// Decoded caches the value of Body in memory. It may be nil.
	Decoded *atomic.Value `gorm:"-"`
}

// TableName returns the name of the database table.
func (Object) TableName() string { return "objects" }
