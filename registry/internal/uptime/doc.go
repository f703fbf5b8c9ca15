// Package uptime records when each group of services was up and down, for 90 days.
//
// Package problems says which objects may have changed, and package explain judges their groups. A group has one record
// for each day on which its state changed, so an idle cluster writes nothing. Totals are computed on reading.
//
// The records have their own table, outside the change log: they are replicated and backed up, but cause no revision and
// no event. They are saved after they became visible. What a crash loses then counts as not observed.
//
// An outage that begins and ends between two passes, which are a second apart, is not recorded.
package uptime
