-- +goose Up

ALTER TABLE releases ADD COLUMN fails_front_page boolean NOT NULL DEFAULT false;

UPDATE releases SET fails_front_page = true
WHERE number = (SELECT json_extract(front_pages, '$.kept') FROM apps WHERE apps.id = releases.app_id);
