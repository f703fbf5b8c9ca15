-- +goose Up

ALTER TABLE volume_records ADD COLUMN declared numeric NOT NULL DEFAULT false;
