services:
  web:
    command: psql -c "SELECT misspelt FROM orders"
  migrate:
    command: psql -c "ALTER TABLE orders RENAME item TO product"
