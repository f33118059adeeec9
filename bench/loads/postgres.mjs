// PostgreSQL's best way for each load.
import { mkdirSync } from "node:fs";
import { startPostgres } from "../support/postgres.mjs";

/** @typedef {import("./workplace.mjs").Workplace} Workplace */

/**
 * @param {Workplace} place
 * @param {number} capMb
 * @param {string[]} settings
 * @param {(time: (statements: string) => Promise<number>, copy: string) => Promise<Record<string, number>>} measure
 */
async function withPostgres(place, capMb, settings, measure) {
  const folder = `${place.work}/postgres`, quarter = `${capMb >> 2}MB`;
  place.empty();
  mkdirSync(folder);
  const { stop, asOwner } = await startPostgres(folder, { before: place.cap, isKept: true, hasOwner: true,
    settings: [`shared_buffers=${quarter}`, `maintenance_work_mem=${quarter}`, "max_wal_size=1GB", ...settings] });
  const copy = `BEGIN; CREATE TABLE rows (id bigint NOT NULL, seq bigint, usr bigint, mail text, txt text);
    COPY rows FROM '${await place.cachedInput("rows.tsv")}' (FREEZE); ALTER TABLE rows ADD PRIMARY KEY (id); COMMIT;`;
  try {
    return await measure(async (statements) => {
      await asOwner("CHECKPOINT");
      return place.seconds(() => asOwner(statements));
    }, copy);
  } finally {
    await stop();
  }
}

/** The seconds of each way. @param {Workplace} place @param {number} capMb @returns {Promise<Record<string, number>>} */
export async function measurePostgres(place, capMb) {
  const logged = await withPostgres(place, capMb, [], async (time, copy) => {
    const times = { copy: await time(copy), index: await time("CREATE INDEX by_user ON rows (usr, seq)"),
      unique: await time("CREATE UNIQUE INDEX by_mail ON rows (mail)") };
    await time("DROP INDEX by_user, by_mail");
    return { ...times, indexed: times.copy + times.index, rewrite: await time("ALTER TABLE rows ALTER seq TYPE bigint USING seq * 2") };
  });
  return { ...logged, ...await withPostgres(place, capMb, ["wal_level=minimal", "max_wal_senders=0"], async (time, copy) => ({ minimal: await time(copy) })) };
}
