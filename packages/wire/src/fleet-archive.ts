/** The name of the first cluster of a fleet. */
export const HOME_CLUSTER = 'c1'
/** The folder of a fleet's archive that has an archive for each cluster but the home. */
export const CLUSTERS_FOLDER = 'clusters/'

/** The URL of a cluster's archive. That of the home stays where it was before the fleet. */
export function archiveUrlOf(url: string, cluster: string): string {
  if (cluster === HOME_CLUSTER || typeof url !== 'string') return url
  const at = url.includes('://') && url.includes('?') ? url.indexOf('?') : url.length
  return `${url.slice(0, at).replace(/\/+$/, '')}/${CLUSTERS_FOLDER}${cluster}${url.slice(at)}`
}
