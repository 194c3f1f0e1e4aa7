create table booking (
  reference text primary key,
  concert_id integer not null references concert,
  seats integer not null check (seats > 0)
) strict;

create index booking_by_concert on booking (concert_id);
