import { useSession } from '../session.ts'

/** In a fleet, lets the user choose the cluster whose members a page shows. */
export function ClusterChoice() {
  const { me, cluster, chooseCluster } = useSession()
  if (!me.fleet) return null
  return (
    <select
      aria-label="Cluster"
      value={cluster}
      onChange={({ currentTarget }) => chooseCluster(currentTarget.value)}
    >
      {[...new Set([...me.fleet.clusters, me.fleet.cluster])].map((name) => (
        <option value={name}>Cluster {name}</option>
      ))}
    </select>
  )
}
