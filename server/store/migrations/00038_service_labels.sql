-- +goose Up

ALTER TABLE services ADD COLUMN labels text;
ALTER TABLE services ADD COLUMN relabeled_at datetime;
